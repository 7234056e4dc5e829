/** Faults of the programs that work on orders, and the commands of their operator. */
import { required } from '../../../base/index.ts';
import type { OrderClients } from '../orders/order-clients.ts';
import { DEAD_ORDERS, ORDERS, PARKED } from '../orders/order-log.ts';
import type { FaultAction, FaultArgs } from './fault.ts';

/** Fraction of the commands during which the server crashes or switches over, and about the time that one takes. */
const TAKEOVER = { part: 0.15, msMax: 10 };

const ordersOf = ({ world }: FaultArgs): OrderClients => required(world.orders, 'the programs with orders');

export const databaseDown: FaultAction = (args) => {
  ordersOf(args).isDatabaseDown = true;
  args.later(() => (ordersOf(args).isDatabaseDown = false));
};

export const shipperStuck: FaultAction = (args) => {
  if (ordersOf(args).isShipperStuck) return;
  ordersOf(args).isShipperStuck = true;
  args.later(() => (ordersOf(args).isShipperStuck = false));
};

export const queuePaused: FaultAction = (args) => {
  const { operator } = ordersOf(args);
  operator.pause();
  mayInterrupt(args);
  args.later(() => operator.resume());
};

export const messagesMoved: FaultAction = (args) =>
  args.random.chance(0.6) ? change(args, ORDERS, PARKED, 0.8) : change(args, PARKED, ORDERS, 0.8);

export const deadLettersReturned: FaultAction = (args) => change(args, DEAD_ORDERS, ORDERS, 0.5);

export const messagesDeleted: FaultAction = (args) =>
  change(args, args.random.oneOf([ORDERS, PARKED, DEAD_ORDERS]), null, 0.3);

/** `part`: the fraction of the queue's messages to choose. */
function change(args: FaultArgs, from: string, to: string | null, part: number): void {
  const { operator } = ordersOf(args);
  if ((operator.server?.broker.queues.get(from)?.queue.length ?? 0) === 0) return;
  void operator.change(from, to, () => args.random.chance(part));
  mayInterrupt(args);
}

function mayInterrupt(args: FaultArgs): void {
  const { pair, random, later, isOver } = args;
  const { server } = ordersOf(args).operator;
  if (server === null || !random.chance(TAKEOVER.part)) return;
  const machine = pair.machines[server.me];
  pair.clock.after(random.unit() * TAKEOVER.msMax, () => {
    if (isOver?.() === true) return;
    if (random.chance(0.3)) return machine.server?.pair.requestSwitchover('an operator');
    machine.crash();
    later(() => machine.start());
  });
}
