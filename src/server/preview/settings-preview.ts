/** Previews new settings: what they do to queued messages, and to the clients that are connected. */
import { isDeepStrictEqual } from 'node:util';
import { virtualTopicsFrom, type Clock, type SlicedWork } from '../../base/index.ts';
import type { DeclaredQueue } from '../../core/broker/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { AccessController } from '../../runtime/access/index.ts';
import { dottedPrefixesOf } from '../clients/listeners.ts';
import type { SettingsPreview } from '../settings/apply-steps.ts';
import { Affected, clientText } from './affected.ts';
import { backlogEffects, takenOverQueues, type BacklogEffectDeps } from './backlog-effects.ts';
import { runPreview } from './bounded.ts';
import { clientEffects, type ClientEffectDeps } from './client-effects.ts';
import {
  askDirectory,
  directoryEffects,
  directoryView,
  type DirectoryAnswers,
  type DirectoryEffectDeps,
} from './directory-effects.ts';
import { limitEffects, type LimitEffectDeps } from './limit-effects.ts';
import {
  listenerEffects,
  nextCertificates,
  originsWith,
  type ListenerCertificates,
  type Profiles,
} from './listener-effects.ts';
import { amqpEffects, mqttEffects, surplusEffects } from './protocol-effects.ts';
import { hasSameTopics, NextQueues, queueEffects, queuesWith } from './queue-effects.ts';

export type SettingsPreviewDeps = BacklogEffectDeps &
  ClientEffectDeps &
  DirectoryEffectDeps &
  LimitEffectDeps &
  Readonly<{
    clock: Clock;
    /** The pair no longer writes the format of the last release. */
    isCurrent: boolean;
    certificates: ListenerCertificates;
    /** Returns the most connections that this machine would accept with the memory of this profile. */
    connectionsMaxOf: (profile: Profile) => number;
  }>;

/** An MQTT connection keeps the values with which it started. */
const PER_CONNECTION = [
  ...(['packetSizeMax', 'receiveMax', 'topicAliasMax', 'sessionExpiryMax', 'keepAliveMax'] as const),
  ...(['qosMax', 'retainAvailable', 'inFlightMax'] as const),
];
const QUEUE_LIMITS = ['queueMessagesMax', 'queueSizeMax', 'queueWhenFull'] as const;

/** Never rejects. */
export const previewSettings = (deps: SettingsPreviewDeps, profiles: Profiles): Promise<SettingsPreview> =>
  runPreview<SettingsPreview>(
    deps.clock,
    async (isWanted) => {
      const [answers, certificates] = await Promise.all([
        askDirectory(deps, profiles, { clock: deps.clock, isWanted }),
        nextCertificates(profiles, deps.clock),
      ]);
      return preview(deps, profiles, answers, certificates);
    },
    (warning) => ({ effects: [], warnings: [warning], delays: [] }),
  );

/** Returns what a command's settings for an existing queue would remove, and whom they cut off. Never rejects. */
export function previewQueue(
  deps: ClientEffectDeps & Readonly<{ clock: Clock }>,
  queue: DeclaredQueue,
): Promise<string[]> {
  function* work(): SlicedWork<string[]> {
    const { deadLetterQueues } = deps.broker.queues;
    // Most changes concern no other queue, and no permission.
    if (hasSameTopics(deps.broker.queues.get(queue.name) ?? queue, queue))
      return (yield* queueEffects(deps, { all: () => [queue], deadLetterQueues })).losses;
    const queues = yield* NextQueues.of(deps, (found) =>
      found.name === queue.name ? { ...queue, origin: 'operator' } : found,
    );
    const { losses } = yield* queueEffects(deps, queues);
    if (!deps.access.mayDeny) return losses;
    const after = [deps.access.alternative({ queues: () => queues })];
    return [...losses, ...(yield* clientEffects(deps, { before: deps.access, after }))];
  }
  return runPreview(deps.clock, work(), (warning) => [warning]);
}

const differs = ({ before, next }: Profiles, partOf: (profile: Profile) => unknown): boolean =>
  !isDeepStrictEqual(partOf(before), partOf(next));

function* preview(
  deps: SettingsPreviewDeps,
  profiles: Profiles,
  answers: DirectoryAnswers | null,
  certificates: ListenerCertificates,
): SlicedWork<SettingsPreview> {
  const { before, next } = profiles;
  const afterRestart = [
    ...(yield* accessEffects(deps, profiles)),
    ...(yield* listenerEffects(deps.connections.connected(), profiles, {
      running: deps.certificates,
      next: certificates,
    })),
    ...(yield* amqpEffects(deps, profiles)),
    ...(yield* surplusEffects(
      deps,
      [
        deps.connectionsMaxOf(before),
        before.memory.sizeMax === next.memory.sizeMax ? Infinity : deps.connectionsMaxOf(next),
      ],
      'the limit for memory.sizeMax',
    )),
  ];
  return {
    effects: [
      ...(yield* liveEffects(deps, profiles, answers)),
      ...afterRestart.map((text) => `after the restart, ${text}`),
    ],
    warnings: takenOverQueues(deps, next),
    delays: yield* delaysOf(deps, before, next),
  };
}

function* liveEffects(
  deps: SettingsPreviewDeps,
  profiles: Profiles,
  answers: DirectoryAnswers | null,
): SlicedWork<string[]> {
  const [{ access }, { before, next }] = [deps, profiles];
  const concernsQueues = differs(profiles, (one) => [
    ...[
      one.queues,
      one.queueSettings,
      one.virtualTopics,
      one.autoQueues,
      one.durableSubscriptions,
      one.forwards,
    ],
    ...[one.mqtt.queueMessagesMax, one.mqtt.queueSizeMax],
  ]);
  const queues = concernsQueues ? yield* queuesWith(deps, next) : null;
  const { losses = [], refusals = [] } = queues === null ? {} : yield* queueEffects(deps, queues);
  const after = access.alternative({
    ...(queues && { queues: () => queues }),
    ...(answers && { directory: directoryView(deps, answers, next.ldap) }),
  });
  const concernsAccess = answers !== null || ((queues?.topicsVersion ?? 0) > 0 && access.mayDeny);
  return [
    ...losses,
    ...refusals,
    ...(yield* backlogEffects(deps, before, next)),
    ...(concernsAccess ? yield* clientEffects(deps, { before: access, after: [after] }) : []),
    ...(answers === null ? [] : yield* directoryEffects(deps, answers, profiles)),
    ...(yield* surplusEffects(
      deps,
      [before.mqtt.connectionsMax, next.mqtt.connectionsMax],
      'mqtt.connectionsMax',
    )),
    ...(yield* mqttEffects(deps, profiles)),
    ...(yield* limitEffects(deps, profiles)),
  ];
}

/** These settings need a restart. */
function* accessEffects(deps: SettingsPreviewDeps, profiles: Profiles): SlicedWork<string[]> {
  const partOf = (one: Profile) => [
    one.access,
    one.virtualTopics,
    dottedPrefixesOf(one),
    one.tls.clientCertificates,
    one.listeners.more,
  ];
  if (!differs(profiles, partOf)) return [];
  const accessOf = (one: Profile): AccessController =>
    deps.access.alternative({
      options: one.access,
      virtualTopicOf: virtualTopicsFrom(one.virtualTopics),
      dottedPrefixes: dottedPrefixesOf(one),
    });
  const [before, had, has] = [
    accessOf(profiles.before),
    originsWith(profiles.before),
    originsWith(profiles.next),
  ];
  return yield* clientEffects(deps, {
    before,
    after: [accessOf(profiles.next)],
    originOf: (connection, access) => (access === before ? had : has)(connection),
  });
}

function* delaysOf(
  { connections, isCurrent }: SettingsPreviewDeps,
  before: Profile,
  next: Profile,
): SlicedWork<string[]> {
  // The last release has no operation that changes the limits of a connected client's session.
  const keys = [...PER_CONNECTION, ...(isCurrent ? [] : QUEUE_LIMITS)]
    .filter((key) => before.mqtt[key] !== next.mqtt[key])
    .map((key) => `mqtt.${key}`);
  if (keys.length === 0) return [];
  const clients = new Affected();
  for (const session of connections.connectedSessions()) {
    clients.add(clientText(session));
    yield;
  }
  return clients.texts('MQTT client', `will keep the old ${keys.join(', ')} until the next connection`);
}
