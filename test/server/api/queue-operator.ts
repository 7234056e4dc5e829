/** An active server in memory, and an operator who sends it requests about queues. */
import { Broker, type MessageContent, type Op } from '../../../src/core/broker/index.ts';
import { CURRENT_FORMATS } from '../../../src/core/pair/index.ts';
import type { BodyOf } from '../../../src/cli/target-options.ts';
import { ReplicatedMetadata } from '../../../src/runtime/metadata/index.ts';
import {
  DropTotals,
  QueueMessages,
  queuesFrom,
  SettingsResolver,
  type QueueOptions,
} from '../../../src/runtime/queues/index.ts';
import { MetadataUpdates } from '../../../src/server/metadata-updates.ts';
import { publish } from '../../support/memory/broker-harness.ts';
import { admissionFor, ConnectionHarness } from '../../support/memory/connection-harness.ts';
import { CONNECTED } from '../../support/samples/forward-status.ts';
import { EndpointHarness, STAYS_ACTIVE } from './endpoint-harness.ts';

export const TERMS = { from: [], messagesMax: 3, sizeMax: 1e6, whenFull: 'refuse', failuresMax: 3 } as const;

type Setting = Readonly<{
  queues?: QueueOptions;
  /** Declared, but no longer in the profile. */
  former?: QueueOptions;
  broker?: Broker;
}>;

export async function queueOperator({ queues = {}, former = {}, broker = new Broker() }: Setting = {}) {
  const late: { drops?: DropTotals; metadata?: ReplicatedMetadata; queueMessages?: QueueMessages } = {};
  const server = new ConnectionHarness({}, broker, {
    plugins: [
      (context) => {
        const now = (): number => context.pairClock.now();
        late.metadata = new ReplicatedMetadata({ broker, clock: context.clock, proposals: context, now });
        return (late.drops = new DropTotals({ ...context, metadata: late.metadata }));
      },
      (context) =>
        (late.queueMessages = new QueueMessages(context, {
          ...(late as Required<typeof late>),
          admission: admissionFor(context),
        })),
    ],
  });
  const { clock, connections, proposals } = server;
  const { drops, metadata } = late as Required<typeof late>;
  await connections.open();
  const commit = (...ops: readonly Op[]): void => {
    for (const op of ops) proposals.propose(op, null);
    proposals.commit();
  };
  commit(...queuesFrom({ ...queues, ...former }).map((queue): Op => ({ type: 'declareQueue', ...queue })));
  proposals.isImmediate = true;
  proposals.later = (commitOnce) => queueMicrotask(() => proposals.ops.length > 0 && commitOnce());
  const replication = {
    pipeline: proposals,
    formats: { isCurrent: true },
    replica: { store: { uses: CURRENT_FORMATS } },
  };
  const profile = {
    queues: { ...queues },
    forwards: {},
    ldap: { servers: [] },
    queueSettings: {},
    virtualTopics: {},
    autoQueues: { limits: {} },
  };
  const resolver = new SettingsResolver({
    autoQueues: profile.autoQueues,
    mqtt: { queueMessagesMax: 9, queueSizeMax: 1e6, queueWhenFull: 'dropOldest' },
    patterns: () => profile.queueSettings,
    isSharedDeadLetterQueue: (name) => broker.queues.deadLetterQueues.isShared(name),
  });
  const api = new EndpointHarness({
    ...{ broker, clock, connections, profile, drops, replication, resolver },
    queueMessages: late.queueMessages,
    changes: new MetadataUpdates(metadata, { replication: STAYS_ACTIVE, clock }),
    forwards: { list: () => [CONNECTED] },
  });
  return {
    ...{ server, broker, api, replication, profile, drops, metadata, commit, resolver },
    command: (body: BodyOf<'POST /declared-queues'>) => api.request('POST /declared-queues', body),
    list: (name: string | null = null) => api.request('GET /declared-queues', { name }),
    send: (name: string, texts: readonly string[], more: Partial<MessageContent> = {}): void =>
      commit(...texts.map((text) => publish(`$queue/${name}`, text, { arrivedAt: 77, ...more }))),
    fail: (name: string, ...numbers: readonly number[]): void =>
      commit({ type: 'fail', name, numbers, why: 'it makes no sense', isFinal: true, at: 5 }),
    /** Declares the queues of the forward `cloud`, which collects all topics. */
    addForward: (): void =>
      commit(
        ...queuesFrom({ 'forward/cloud': { ...TERMS, from: ['#'], messagesMax: 9 } }).map(
          ({ name, settings }): Op => ({
            type: 'declareQueue',
            name,
            settings: { ...settings, readers: 'server' },
          }),
        ),
      ),
    waitingIn: (name: string): string[] =>
      Array.from(broker.queues.get(name)?.queue.since(0) ?? [], ({ message }) =>
        Buffer.from(message.payload).toString(),
      ),
  };
}
