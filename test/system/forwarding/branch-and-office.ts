/** A branch that forwards its queue ORDERS to a head office. Both are real pairs, and the line between them can be cut. */
import { expect } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import { addListeners } from '../stores/amqp-contents.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { freshPair } from '../../support/processes/traffic.ts';
import { LossyRelay } from './lossy-relay.ts';
import {
  failOver,
  forwardsSetting,
  SERVERS,
  switchOver,
  until,
  waitForStatus,
  waitUntilEmpty,
} from './operations.ts';
import { OrderReader, sendOrders, type QueueAt } from './orders.ts';

export const FORWARD = 'office';
export const ONCE_IN_ORDER = { repeated: 0, reordered: 0, changed: [] };

/** A pair and its queue ORDERS. */
export type OrderPair = QueueAt & Readonly<{ pair: PairUnderTest }>;

/** The programs of the servers that have an earlier release. */
type Programs = Partial<Record<ServerName, string>>;

/** Only servers of this release get the forward. `queue`: the settings of ORDERS. */
export async function startOrderPair(
  forward: object | null,
  programs: Programs = {},
  queue: object = {},
): Promise<OrderPair> {
  const pair = await freshPair([`queues=${JSON.stringify({ ORDERS: { from: ['orders/#'], ...queue } })}`]);
  const ports = Object.values(await addListeners(pair, 'amqp'));
  for (const name of SERVERS) {
    const main = programs[name];
    if (main !== undefined) pair.hosts[name] = { ...pair.hosts[name], main };
    else if (forward !== null)
      pair.serverSettings[name].push(forwardsSetting({ [FORWARD]: { ackTimeout: 9_000, ...forward } }));
  }
  await pair.startBoth();
  return { pair, ports, address: 'queue://ORDERS' };
}

/** Waits until the active server shows a length of ORDERS that meets the condition. */
export async function waitForLength(
  { pair }: OrderPair,
  condition: (length: number) => boolean,
): Promise<void> {
  const client = await pair.until('an active server', async () => {
    for (const name of SERVERS)
      if (/ACTIVE|STANDALONE/.test((await pair.state(name)) ?? '')) return pair.client(name);
    return null;
  });
  await until(pair, `ORDERS with ${String(condition)}`, async () => {
    // A busy server may need more than one request.
    const { queues } = await client.get('/declared-queues').catch(() => ({ queues: [] }));
    return queues.some(({ name, messages }) => name === 'ORDERS' && condition(messages));
  });
}

export class BranchAndOffice {
  readonly branch: OrderPair;
  readonly office: OrderPair;
  /** The number of orders so far. */
  sent = 0;
  readonly #relays: readonly LossyRelay[];

  private constructor(branch: OrderPair, office: OrderPair, relays: readonly LossyRelay[]) {
    this.branch = branch;
    this.office = office;
    this.#relays = relays;
  }

  static async start(
    programs: Partial<Record<'branch' | 'office', Programs>> = {},
  ): Promise<BranchAndOffice> {
    const office = await startOrderPair(null, programs.office);
    const relays = [await LossyRelay.to(office.ports[0]), await LossyRelay.to(office.ports[1])];
    const to = relays.map(({ port }) => `amqp://127.0.0.1:${port}`);
    return new BranchAndOffice(
      await startOrderPair({ from: '$queue/ORDERS', to }, programs.branch),
      office,
      relays,
    );
  }

  cut(lost: 'answers' | 'everything'): void {
    for (const relay of this.#relays) relay.cut(lost);
  }

  heal(): void {
    for (const relay of this.#relays) relay.heal();
  }

  send(count: number): Promise<void> {
    this.sent += count;
    return sendOrders(this.branch, this.sent - count, this.sent);
  }

  /** Sends orders, and starts the fault when some of them have crossed the line. */
  async sendDuring(count: number, fault: Fault): Promise<void> {
    await waitUntilEmpty(this.branch.pair);
    const crossed = Promise.race(this.#relays.map((relay) => relay.carried(100 * count)));
    await Promise.all([this.send(count), crossed.then(() => fault(this))]);
  }

  /** Reads the office's queue when the branch has sent everything, and expects every order. */
  async expectOrders(expected: object): Promise<void> {
    const { branch, office, sent } = this;
    await waitForLength(branch, (length) => length === 0);
    const reader = new OrderReader(office);
    await waitForLength(office, (length) => length === 0);
    const found = await reader.close();
    console.info(`${sent} orders sent; arrived: ${found.count}, repeated: ${found.repeated}`);
    expect(found, `${branch.pair.transcript()}\n${office.pair.transcript()}`).toMatchObject({
      count: sent,
      ...expected,
    });
  }
}

type Fault = (sites: BranchAndOffice) => Promise<unknown>;

/** The office stores orders, but the branch does not learn of it before the fault has ended. */
export const withAnswersLost =
  (fault: Fault): Fault =>
  async (sites) => {
    sites.cut('answers');
    await fault(sites);
    sites.heal();
  };

/** The active server wakes up after the other one has taken over. */
async function freeze({ pair }: OrderPair): Promise<void> {
  const { active, passive } = await pair.waitUntilProtected();
  pair.server(active).kill('SIGSTOP');
  await pair.waitForState(passive, 'STANDALONE');
  pair.server(active).kill('SIGCONT');
  await pair.waitUntilProtected();
}

export const FAULTS = {
  bothKilled: ({ branch, office }) => Promise.all([failOver(branch.pair), failOver(office.pair)]),
  branchKilled: ({ branch }) => failOver(branch.pair),
  officeKilled: ({ office }) => failOver(office.pair),
  branchFrozen: ({ branch }) => freeze(branch),
  officeFrozen: ({ office }) => freeze(office),
  switchovers: ({ branch, office }) => Promise.all([switchOver(branch.pair), switchOver(office.pair)]),
  lineCut: async (sites) => {
    sites.cut('everything');
    await waitForStatus(sites.branch.pair, FORWARD, ({ state }) => state === 'waits');
    sites.heal();
  },
} satisfies Record<string, Fault>;
