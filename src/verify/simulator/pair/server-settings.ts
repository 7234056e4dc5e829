/**
 * The settings of a simulated server. They are those of the run, with sizes so small that every fault can
 * coincide with a checkpoint, a page on disk and the end of a segment.
 */
import type { Random, ServerName } from '../../../base/index.ts';
import type { Broker, DeclaredQueue, PagingSizes } from '../../../core/broker/index.ts';
import { incarnation, type PairOptions } from '../../../core/pair/index.ts';
import { ACCESS_DEFAULTS, AccessController } from '../../../runtime/access/index.ts';
import type { AmqpOptions, MqttOptions } from '../../../runtime/connections/index.ts';
import type { DiskReserve } from '../../../runtime/replication/index.ts';
import type { ServerSettings } from '../../../runtime/server/index.ts';

/**
 * Maximum time and number of applied bytes between two checkpoints, low enough to coincide with every fault.
 */
const CHECKPOINT = {
  intervalMs: 2_000,
  bytesMax: 32 * 1024,
  freshBytesMax: 8 * 1024,
  pendingStepsMax: 5_000,
};
/** Pages are so small, and have so little memory, that most queued messages are not in memory. */
export const PAGING: PagingSizes = { pageMessages: 3, pageBytes: 512, memoryBytes: 2048, cleanupCostMax: 40 };

/** Space for the largest segment that a run can have, and the same again. */
export const SIM_DISK_SPACE: DiskReserve = {
  reserveBytes: 128 * 1024,
  reserveFraction: 1,
  inFlightBytesMax: 0,
};

/** Subscribers get retained messages in pieces so small that a server can fail in between. */
const PIECES = { messages: 2, bytes: 4096, prefetch: 1000 };

const CLIENTS_SIDE = { host: 'simulated', isAssumed: false };

const hashed = (): Promise<never> => Promise.reject(new Error('no simulated client has a password'));

/** The simulated clients are anonymous, so no password is ever hashed. */
const anonymousOnly = (broker: Broker): AccessController =>
  new AccessController({
    state: () => broker.access,
    options: ACCESS_DEFAULTS,
    hashing: { scrypt: hashed, pbkdf2: hashed },
    key: new Uint8Array(16),
    decoyKey: () => new Uint8Array(16),
    nonce: () => 'simulated',
  });

export type SimServerRequest = Readonly<{
  me: ServerName;
  timing: PairOptions;
  mqtt: MqttOptions;
  amqp: AmqpOptions;
  queues: readonly DeclaredQueue[];
  plugins: ServerSettings['plugins'];
  newPair: boolean;
  leavesSlowDisk: boolean;
  capacity?: ServerSettings['capacity'];
  deliveryBytesMax?: ServerSettings['deliveryBytesMax'];
  checkpoint?: ServerSettings['checkpoint'] | undefined;
  /** By default, all clients are anonymous. */
  access?: ServerSettings['access'] | undefined;
  virtualTopicOf?: ServerSettings['virtualTopicOf'];
  trail?: ServerSettings['trail'];
}>;

/**
 * The release of the server's program and the state machine of the pair. A planted bug can replace the
 * latter.
 */
export type SimProgram = Pick<ServerSettings, 'program' | 'formats' | 'holdsUpgrade' | 'step'>;

export const simSettings = (
  {
    me,
    timing,
    mqtt,
    amqp,
    queues,
    plugins,
    newPair,
    access,
    virtualTopicOf,
    trail,
    leavesSlowDisk,
    capacity,
    deliveryBytesMax,
    checkpoint = CHECKPOINT,
  }: SimServerRequest,
  program: SimProgram,
  random: Random,
): ServerSettings => ({
  ...{ me, timing, mqtt, amqp, queues, plugins, virtualTopicOf, leavesSlowDisk, capacity, deliveryBytesMax },
  ...program,
  trail,
  /** Generated when the store is open. */
  get incarnation() {
    return incarnation(random.id());
  },
  answers: () => ['simulated'],
  addresses: { peer: CLIENTS_SIDE, own: null },
  mayFoundAlone: newPair,
  access: access ?? anonymousOnly,
  clients: {
    peerReference: () => null,
    replayBatch: PIECES,
    self: { version: 'simulated', heapBytes: () => 0, pair: () => null },
  },
  paging: PAGING,
  commitPartCopies: 1,
  checkpoint,
  storeCheck: { checkInterval: 20_000, checkRate: 1024 * 1024 },
  diskReserve: SIM_DISK_SPACE,
  pair: 'simulated',
});
