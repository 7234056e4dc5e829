/**
 * Creates the settings and ports of a server from its profile: its store, the share or the witness, the
 * backchannel and the gateway.
 */
import type { MemoryPlan } from './memory-plan.ts';
import { virtualTopicsFrom, unreachable, type Clock, type Log, type Random } from '../base/index.ts';
import { FORMATS, stepPair } from '../core/pair/index.ts';
import { holdTimes } from '../core/witness/index.ts';
import { KeeperArbiter, keeperProgram, type LockSettings } from '../io/arbitration/index.ts';
import { WsChannel, type HttpPeerRpc } from '../io/backchannel/index.ts';
import { RETAIN_FOR_ARCHIVE } from '../io/journal/index.ts';
import { hasJmsListener } from '../io/net/index.ts';
import { openStoreRoot } from '../io/store/index.ts';
import { stackOf } from '../io/system/index.ts';
import { witnessKeys } from '../io/witness-client/index.ts';
import {
  isSetIn,
  lockLocation,
  version,
  witnessAddress,
  type Profile,
  type RunningProfile,
} from '../profile/index.ts';
import { profileQueues } from '../runtime/queues/index.ts';
import { DISK_RESERVE } from '../runtime/replication/index.ts';
import type { TrailSettings } from '../runtime/connections/index.ts';
import type { ServerPorts, ServerSettings } from '../runtime/server/index.ts';
import type { PauseMonitor } from './doctor/index.ts';
import { collectDropped } from './gc-tuning.ts';
import type { Machines } from './replacement/machines.ts';
import { clientAddressesOf, clientNetworkOf, gatewayAt } from './clients/client-network.ts';

type AdapterContext = Readonly<{ profile: Profile; clock: Clock; random: Random; log: Log }>;

export function channelOf({
  profile,
  running,
  machines,
  ...deps
}: AdapterContext &
  Readonly<{ running: RunningProfile; rpc: HttpPeerRpc; machines: Machines }> &
  Pick<ServerSettings, 'incarnation'>): WsChannel {
  const { server, pair, backchannel } = profile;
  return new WsChannel({
    ...deps,
    server,
    pairName: pair.name,
    secret: () => running.current.pair,
    listen: { host: backchannel.host, port: backchannel.port },
    peer: machines.peerAddress,
    generations: machines,
    options: backchannel,
  });
}

/** `pauses`: measures the response times of these ports. */
export function portsOf({
  profile,
  pauses,
  generation = 0,
  running,
  ...deps
}: AdapterContext &
  Pick<ServerPorts, 'channel' | 'listeners' | 'rpc'> &
  Readonly<{ pauses?: PauseMonitor; generation?: number; running?: RunningProfile }>): ServerPorts {
  const { store, timing, gateway } = profile;
  return {
    ...deps,
    channel: pauses?.instrument(deps.channel) ?? deps.channel,
    stateDropped: collectDropped,
    appended: (ms) => pauses?.record('disk', ms),
    stackOf,
    root: openStoreRoot(store.path, storeDepsOf({ profile, ...deps }, running)),
    arbiter: (events) => {
      const arbiter = arbiterOf(profile, generation, {
        events,
        log: deps.log,
        paused: (kind, ms) => pauses?.record(kind, ms),
      });
      running?.onChange(({ pair }) => arbiter.setWitnessKeys(witnessKeys(pair)));
      return arbiter;
    },
    gateway: gatewayAt(gateway, timing),
    clientNetwork: clientNetworkOf(profile),
  };
}

export const hasArchive = ({ archives }: Profile): boolean => Object.keys(archives).length > 0;

/** All archives get the same entries, so these have the notes that any of them wants. */
export function trailOf({ archives }: Profile): TrailSettings | null {
  const [first, ...others] = Object.values(archives).filter(({ trail }) => trail);
  const isShared = (pattern: string): boolean => others.every((one) => one.trailExcludes.includes(pattern));
  return first === undefined ? null : { excluded: first.trailExcludes.filter(isShared) };
}

export const storeDepsOf = (
  { profile, random, log }: Omit<AdapterContext, 'clock'>,
  running?: RunningProfile,
) => ({
  random,
  log,
  journal: {
    ...profile.journal,
    // An archive can be added without a restart.
    get retain() {
      const isRaised = hasArchive(running?.current ?? profile) && !isSetIn(profile, ['journal', 'retain']);
      return isRaised ? RETAIN_FOR_ARCHIVE : profile.journal.retain;
    },
  },
  program: { program: version, knows: FORMATS },
});

export const arbiterOf = (
  profile: Profile,
  generation: number,
  listeners: Pick<ConstructorParameters<typeof KeeperArbiter>[0], 'events' | 'log' | 'paused'>,
): KeeperArbiter =>
  new KeeperArbiter({
    ...listeners,
    server: profile.server,
    lock: lockOf(profile, generation),
    storeDirectory: profile.store.path,
    timing: profile.timing,
    program: keeperProgram(),
  });

function lockOf({ lock, pair, timing }: Profile, generation: number): LockSettings {
  const { kind } = lock;
  switch (kind) {
    case 'share':
      return { kind, file: lock.file, generation };
    case 'witness':
      return {
        kind,
        ...witnessAddress(lock),
        pair: pair.name,
        ...witnessKeys(pair),
        ...holdTimes(timing),
      };
    default:
      return unreachable(kind);
  }
}

type OwnSettings = Pick<
  ServerSettings,
  | 'incarnation'
  | 'answers'
  | 'mayFoundAlone'
  | 'access'
  | 'clients'
  | 'plugins'
  | 'holdsUpgrade'
  | 'hasArchive'
  | 'trail'
  | 'restored'
>;

/** Returns the most data that can be accepted and not stored yet. */
export function inFlightBytesOf({ mqtt, amqp, listeners }: Profile): number {
  if (!hasJmsListener(listeners)) return mqtt.pendingSizeMax + mqtt.packetSizeMax;
  // AMQP clients are read for longer: see `Backpressure.isOverloaded`.
  return 2 * mqtt.pendingSizeMax + Math.max(mqtt.packetSizeMax, amqp.messageSizeMax, amqp.transactionSizeMax);
}

export function settingsOf(profile: Profile, memory: MemoryPlan, own: OwnSettings): ServerSettings {
  const { server, timing } = profile;
  return {
    ...own,
    pair: profile.pair.name,
    me: server,
    timing,
    mqtt: memory.mqtt(profile),
    amqp: memory.amqp(profile),
    stomp: profile.stomp,
    program: version,
    formats: FORMATS,
    step: stepPair,
    leavesSlowDisk: profile.store.whenSlow === 'leave',
    site: lockLocation(profile.lock),
    addresses: clientAddressesOf(profile),
    paging: memory.paging,
    checkpoint: memory.checkpoint,
    capacity: memory.capacity,
    deliveryBytesMax: memory.deliveryBytesMax,
    storeCheck: profile.store,
    diskReserve: { ...DISK_RESERVE, inFlightBytesMax: inFlightBytesOf(profile) },
    queues: profileQueues(profile),
    virtualTopicOf: virtualTopicsFrom(profile.virtualTopics),
    autoQueues: profile.autoQueues,
    durableSubscriptions: profile.durableSubscriptions,
    queueSettings: profile.queueSettings,
  };
}
