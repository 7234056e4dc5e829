/** Previews new settings: what they do to queued messages, and to the clients that are connected. */
import { isDeepStrictEqual } from 'node:util';
import { type Clock, type SlicedWork } from '../../base/index.ts';
import { enabledListeners } from '../../io/net/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { SettingsPreview } from '../settings/apply-steps.ts';
import { Affected, clientText } from './affected.ts';
import { backlogEffects, takenOverQueues, type BacklogEffectDeps } from './backlog-effects.ts';
import { runPreview } from './bounded.ts';
import { clientEffects, type ClientEffectDeps } from './client-effects.ts';

export type SettingsPreviewDeps = BacklogEffectDeps & ClientEffectDeps;

/** An MQTT connection keeps the values with which it started. */
const PER_CONNECTION = [
  ...(['packetSizeMax', 'receiveMax', 'topicAliasMax', 'sessionExpiryMax', 'keepAliveMax'] as const),
  ...(['qosMax', 'retainAvailable', 'inFlightMax'] as const),
];
const QUEUE_LIMITS = ['queueMessagesMax', 'queueSizeMax', 'queueWhenFull'] as const;

/** Never rejects. `isCurrent`: the pair no longer writes the format of the last release. */
export const previewSettings = (
  deps: SettingsPreviewDeps,
  { clock, isCurrent }: Readonly<{ clock: Clock; isCurrent: boolean }>,
  before: Profile,
  next: Profile,
): Promise<SettingsPreview> =>
  runPreview(clock, preview(deps, before, next, isCurrent), (warning) => ({
    effects: [],
    warnings: [warning],
    delays: [],
  }));

function* preview(
  deps: SettingsPreviewDeps,
  before: Profile,
  next: Profile,
  isCurrent: boolean,
): SlicedWork<SettingsPreview> {
  const accessOf = ({ access: options }: Profile) => deps.access.alternative({ options });
  const afterRestart = [
    ...(isDeepStrictEqual(before.access, next.access)
      ? []
      : yield* clientEffects(deps, { before: accessOf(before), after: [accessOf(next)] })),
    ...(yield* listenerEffects(deps, before, next)),
  ];
  return {
    effects: [
      ...(yield* backlogEffects(deps, before, next)),
      ...(yield* connectionEffects(deps, before, next)),
      ...afterRestart.map((text) => `after the restart, ${text}`),
    ],
    warnings: takenOverQueues(deps, next),
    delays: yield* delaysOf(deps, before, next, isCurrent),
  };
}

function* listenerEffects(
  { connections }: SettingsPreviewDeps,
  before: Profile,
  next: Profile,
): SlicedWork<string[]> {
  const kept = enabledListeners(next.listeners);
  const lost = new Map(
    enabledListeners(before.listeners)
      .filter((old) => !kept.some(({ kind, port }) => kind === old.kind && port === old.port))
      .map(({ name, port }) => [name, { port, clients: new Affected() }]),
  );
  if (lost.size === 0) return [];
  for (const { identity, listener } of connections.connected()) {
    if (identity !== null) lost.get(listener.name)?.clients.add(clientText(identity));
    yield;
  }
  return [...lost].flatMap(([name, { port, clients }]) =>
    clients.texts('connected client', `will no longer reach listeners.${name} at the port ${port}`),
  );
}

function* connectionEffects(
  { connections }: SettingsPreviewDeps,
  before: Profile,
  { mqtt, ldap }: Profile,
): SlicedWork<string[]> {
  const endsDirectory = before.ldap.servers.length > 0 && ldap.servers.length === 0;
  if (!endsDirectory && isDeepStrictEqual(before.mqtt, mqtt)) return [];
  const isTooLong = (topic: string, limits: Profile['mqtt']): boolean =>
    Buffer.byteLength(topic) > limits.topicSizeMax || topic.split('/').length > limits.topicLevelsMax;
  const [accounts, surplus, topics, subscribers] = [
    new Affected(),
    new Affected(),
    new Affected(),
    new Affected(),
  ];
  let count = 0;
  for (const { identity, session, traffic } of connections.connected()) {
    yield 1 + (session?.subscriptions.size ?? 0);
    if (identity === null) continue;
    const name = clientText(identity);
    if (endsDirectory && identity.loginMethod.kind === 'directory') accounts.add(name);
    count += 1;
    if (count > mqtt.connectionsMax && mqtt.connectionsMax < before.mqtt.connectionsMax) surplus.add(name);
    const filters = Array.from(session?.subscriptions.values() ?? [], ({ filter }) => filter);
    const used = [...filters, ...Array.from(traffic.addresses.all(), ({ address }) => address)];
    if (used.some((topic) => isTooLong(topic, mqtt) && !isTooLong(topic, before.mqtt))) topics.add(name);
    if (filters.length > mqtt.subscriptionsMax && mqtt.subscriptionsMax < before.mqtt.subscriptionsMax)
      subscribers.add(name);
  }
  return [
    ...accounts.texts('client', 'of the directory will be disconnected'),
    ...surplus.texts(
      'connected client',
      'above mqtt.connectionsMax will find no place after a reconnection, for example',
    ),
    ...topics.texts('connected client', 'will be refused topics in use that are too long for the new limits'),
    ...subscribers.texts('connected client', 'will be refused subscriptions above mqtt.subscriptionsMax'),
  ];
}

function* delaysOf(
  { connections }: SettingsPreviewDeps,
  before: Profile,
  next: Profile,
  isCurrent: boolean,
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
