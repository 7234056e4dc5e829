/**
 * A program that sends to one queue, and opens and closes listeners, selectors and browsers on it, all on one connection.
 * Its messages expire or are delivered directly, and an operator pauses and purges the queue. Nothing checks their
 * contents: this is the load for checkers/consumers-served.ts.
 */
import type { DeclaredQueue, DeclaredQueueView, Op } from '../../../core/broker/index.ts';
import { ACK, encodeEntries, type CommandOf } from '../../../core/openwire/index.ts';
import { splitAddress } from '../../../core/translation/index.ts';
import { queuesFrom } from '../../../runtime/queues/index.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import { OpenWireConnection, type Request } from './openwire-connection.ts';
import type { JmsProgram, ProgramDeps } from './programs.ts';

export const MIXED_QUEUE = 'events';
export const mixedQueues = (): readonly DeclaredQueue[] =>
  queuesFrom({
    [MIXED_QUEUE]: {
      from: [],
      messagesMax: 60,
      whenFull: 'dropOldest',
      directDelivery: true,
      prefetchMax: 5,
    },
  });

const [PAUSE_MS_MAX, WORK_MS_MAX, CONSUMERS_MAX, TIME_TO_LIVE_MS] = [300, 150, 3, 400] as const;
const COLOURS = ['red', 'green', 'blue'] as const;
const SELECTORS = ['', '', '', "colour = 'red'", "colour IN ('red', 'green')", "colour <> 'red'"] as const;
const destination = splitAddress(`queue://${MIXED_QUEUE}`);

type ConsumerInfo = Extract<Request, { kind: 'ConsumerInfo' }> &
  Pick<CommandOf<'ConsumerInfo'>, 'consumerId'>;

export function consumerMix(deps: ProgramDeps, pair: SimPair): JmsProgram<OpenWireConnection> {
  const { clock, random, isFinishing } = deps;
  const connection = new OpenWireConnection(deps);
  const ids = { connection: connection.id, session: 1 };
  /** The open consumers, which a new socket replays. */
  const consumers: ConsumerInfo[] = [];
  connection.replayed.state = consumers;
  let [count, socket] = [0, 0];

  const open = (terms: Pick<ConsumerInfo, 'selector' | 'isBrowser'>): void => {
    const consumerId = { kind: 'ConsumerId', ...ids, value: (count += 1) } as const;
    const info = {
      kind: 'ConsumerInfo',
      consumerId,
      destination,
      prefetch: random.oneOf([1, 100]),
      ...terms,
    } as const;
    consumers.push(info);
    connection.write(info);
  };
  const close = (info: ConsumerInfo | undefined): void => {
    if (info === undefined) return;
    consumers.splice(consumers.indexOf(info), 1);
    connection.write({ kind: 'RemoveInfo', id: info.consumerId, lastDelivered: -2 });
  };
  const send = (): void => {
    const producerId = { kind: 'ProducerId', ...ids, value: 1 } as const;
    connection.write({
      ...{ kind: 'TextMessage', producerId, destination, priority: random.oneOf([4, 4, 4, 7]) },
      messageId: { kind: 'MessageId', producerId, sequence: (count += 1) },
      isPersistent: random.chance(0.2),
      expiration: random.chance(0.1) ? clock.wall() + TIME_TO_LIVE_MS : 0,
      properties: encodeEntries([['colour', random.oneOf(COLOURS)]]),
    });
  };
  const command = (opFor: (queue: DeclaredQueueView) => Op): void => {
    const server = pair.active;
    const queue = server?.broker.queues.get(MIXED_QUEUE);
    if (!server || !queue || !pair.machines[server.me].port.isOpen || pair.machines[server.me].isFrozen)
      return;
    server.replication.pipeline.propose(opFor(queue), null);
  };
  const isPaused = (): boolean => pair.active?.broker.queues.get(MIXED_QUEUE)?.terms?.isPaused === true;

  connection.onInterrupted = () => void (socket += 1);
  connection.onDispatch = ({ consumerId, message }: CommandOf<'MessageDispatch'>): void => {
    const info = consumers.find((one) => one.consumerId.value === consumerId.value);
    if (!message?.messageId) return close(info);
    const [{ messageId: id }, receivedOn] = [message, socket];
    const acknowledge = (): void => {
      if (info === undefined || !consumers.includes(info) || socket !== receivedOn) return;
      // As with a depth check on a shared connection: the server reads the browser and the acknowledgement together.
      if (info.isBrowser !== true && random.chance(0.1)) open({ isBrowser: true });
      connection.write({
        kind: 'MessageAck',
        consumerId: info.consumerId,
        ackType: ACK.individual,
        first: id,
        last: id,
        count: 1,
      });
    };
    if (random.chance(0.7)) acknowledge();
    else clock.after(random.unit() * WORK_MS_MAX, acknowledge);
  };

  const act = (): void => {
    if (isFinishing()) return;
    const actions: readonly (readonly [weight: number, act: () => void])[] = [
      [40, send],
      [
        consumers.length < CONSUMERS_MAX ? 3 + (consumers.length === 0 ? 20 : 0) : 0,
        () => open({ selector: random.oneOf(SELECTORS) || null }),
      ],
      [2, () => open({ isBrowser: true })],
      [2 * consumers.length, () => close(consumers[random.below(consumers.length)])],
      [
        isPaused() ? 20 : 1,
        () => command(() => ({ type: 'pauseQueue', name: MIXED_QUEUE, isPaused: !isPaused() })),
      ],
      [1, () => command(({ opId }) => ({ type: 'purgeQueue', queue: opId }))],
    ];
    if (connection.isOpen) random.weighted(actions, ([weight]) => weight)?.[1]();
    clock.after(random.unit() ** 2 * PAUSE_MS_MAX, act);
  };
  act();
  return { connection, isIdle: () => true };
}
