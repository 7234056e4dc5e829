/**
 * The totals that a test with real servers can't fill quickly are problems too. Source: docs/reference/limits.md, and
 * test/system/pair-limits.test.ts for the others.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { LIMITS, type PairLimit } from '../../../src/base/index.ts';
import type { AccessOp } from '../../../src/core/access/index.ts';
import { amqp, amqpSource } from '../../../src/core/amqp/index.ts';
import { openProblems } from '../../../src/core/verdict/index.ts';
import { CheckGuard } from '../../../src/runtime/monitor/index.ts';
import { isManaged } from '../../../src/server/api/declared-queues.ts';
import { LimitMonitor } from '../../../src/server/monitoring/limit-monitor.ts';
import { LIMIT_USES, type LimitSources } from '../../../src/server/monitoring/limit-uses.ts';
import { XaClient, xidOf } from '../../support/clients/xa-client.ts';
import { AmqpPair, modified, selectorFilter } from '../../support/memory/amqp-pair.ts';
import { active, passive } from '../../support/samples/server-status.ts';

const ROOMY = 1_000_000;
const SETTINGS = {
  ...{ readers: 'clients', filters: [], qos: 2, failuresMax: 5 },
  bounds: { messages: ROOMY, bytes: ROOMY, whenFull: 'refuse' },
} as const;

async function monitored() {
  const pair = await AmqpPair.start({
    queues: ['orders.1', 'orders.2'].map((name) => ({ name, settings: SETTINGS })),
  });
  const { broker, connections, destinations } = pair.server;
  const sources = {
    ...{ broker, connections, destinations, isManaged, operators: { all: [] } },
    accepted: { connections: 0, filesForClients: ROOMY, bounds: { connectionsMax: ROOMY } },
    profile: {
      mqtt: { connectionsMax: ROOMY, retainedMessagesMax: ROOMY, retainedSizeMax: ROOMY },
      autoQueues: {
        countMax: ROOMY,
        subscriptionsMax: ROOMY,
        temporaryMax: ROOMY,
        declaredMax: ROOMY,
        exchangesMax: ROOMY,
        bindingsMax: ROOMY,
      },
    },
  } as unknown as LimitSources; // The monitor reads no other keys.
  const guard = new CheckGuard(pair.clock, { write: () => undefined });
  const monitor = new LimitMonitor(() => sources, { clock: pair.clock, guard });
  monitor.update(true);
  onTestFinished(() => void vi.restoreAllMocks());
  const problems = async (): Promise<string[]> => {
    await pair.run(11_000);
    const primary = { ...active, limits: monitor.reports, failedChecks: guard.failures };
    const verdict = { word: 'PROTECTED', why: '', todo: '' } as const;
    return openProblems({ primary, secondary: passive, verdict }, 0).problems.map(({ text }) => text);
  };
  return { pair, sources, problems };
}

type Rig = Awaited<ReturnType<typeof monitored>>;

const changing =
  (...changes: readonly AccessOp[]) =>
  ({ pair }: Rig) =>
    pair.commit(...changes.map((change) => ({ type: 'access', change }) as const));
const user = (name: string): AccessOp => ({
  type: 'setUser',
  name,
  credential: { password: null, scram: null },
});
const rule = (who: string, filter: string): AccessOp => ({
  type: 'addRule',
  rule: { effect: 'allow', who, action: 'both', filter, clientId: null },
});

async function preparing({ pair }: Rig): Promise<void> {
  const client = await XaClient.simulated(pair, { clientId: 'shop' });
  await client.prepare(xidOf('first'), { sends: [['orders.1', 'a']] });
}

/** Each use is judged against a limit of `lowered`, in place of `max`. */
const ROWS: readonly (readonly [
  PairLimit,
  max: number,
  lowered: number,
  use: (rig: Rig) => unknown,
  shows: RegExp,
])[] = [
  [
    'users',
    LIMITS.users,
    3,
    changing(user('dev-1'), user('dev-2'), user('ann')),
    /3 of 3, .* 2 named "dev-\*", 1 named "ann"/,
  ],
  ['rules', LIMITS.rules, 2, changing(rule('ann', 'a'), rule('ann', 'b')), /2 of 2, among them 2 for "ann"/],
  [
    'memberships',
    LIMITS.memberships,
    1,
    changing(user('ann'), { type: 'joinGroup', name: 'ann', group: 'desk' }),
    /1 of 1, among them 1 in the group "desk"/,
  ],
  [
    'operators',
    LIMITS.operators,
    1,
    ({ sources }) => Object.assign(sources.operators, { all: [{ role: 'look' }] }),
    /1 of 1, among them 1 with the role "look"/,
  ],
  [
    'managedQueues',
    LIMITS.managedQueues,
    2,
    ({ pair }) => pair.fill('automatic', 'a'),
    /2 of 2, among them 2 named "orders.\*"\./,
  ],
  [
    'selectorsBytes',
    LIMITS.selectorsBytes,
    5,
    async ({ pair }) => {
      const client = await pair.connect();
      client.attach(true, {
        source: amqpSource({ address: 'orders.1', filters: selectorFilter('size = 1') }),
      });
      await client.answers();
    },
    /of 5 B, among them \d+ B at ".*orders.1"/,
  ],
  [
    'allAnnotationsBytes',
    LIMITS.allAnnotationsBytes,
    5,
    async ({ pair }) => {
      await pair.fill('orders.2', 'a');
      const client = await pair.connect();
      client.flow(client.attach(true, { source: amqpSource({ address: 'orders.2' }) }), 1);
      await client.answers();
      client.dispose(0, modified(true, false, new Map([['x-opt-step', amqp.uint(1)]])));
      await client.answers();
    },
    /of 5 B, among them \d+ B in ".*orders.2"/,
  ],
  ['xaBranches', LIMITS.xaBranches, 1, preparing, /1 of 1, among them 1 .*"shop"/],
  ['xaBranchesBytes', LIMITS.xaBranchesBytes, 5, preparing, /of 5 B, among them .*B .*"shop"/],
  [
    'mqtt.localQueuesSizeMax',
    ROOMY,
    100,
    ({ sources: { broker, connections } }) => {
      const sessions = [false, true].map((isDurable) => ({
        clientId: 'lamp',
        isDurable,
        queue: { bytes: 90 },
      }));
      vi.spyOn(broker, 'localQueuesUse', 'get').mockReturnValue({ used: 90, max: ROOMY });
      vi.spyOn(connections, 'connectedSessions').mockReturnValue(sessions as never);
    },
    /90 B of 100 B \(mqtt.localQueuesSizeMax\), among them 90 B for the client "lamp"/,
  ],
];

test.each(ROWS)('%s is a problem that names who holds most', async (limit, max, lowered, use, shows) => {
  const rig = await monitored();
  await use(rig);
  expect(await rig.problems()).toEqual([]);
  const real = LIMIT_USES[limit];
  expect(real(rig.sources).max).toBe(max);
  vi.spyOn(LIMIT_USES, limit).mockImplementation((sources) => ({ ...real(sources), max: lowered }));
  const { access, queues } = rig.sources.broker;
  const copies = [vi.spyOn(access, 'users'), vi.spyOn(access, 'rules'), vi.spyOn(queues, 'all')];
  expect(await rig.problems()).toEqual([expect.stringMatching(shows)]);
  for (const copy of copies) copy.mockImplementation(() => expect.unreachable('a copy in one turn'));
  Array.from(real(rig.sources).shares());
});

test('a bug in a monitor is a problem until the monitor works again', async () => {
  const { problems } = await monitored();
  const bug = vi.spyOn(LIMIT_USES, 'users').mockImplementation(() => {
    throw new Error('planted');
  });
  expect(await problems()).toEqual(['A bug keeps the primary from checking its limits: planted.']);
  bug.mockRestore();
  expect(await problems()).toEqual([]);
});
