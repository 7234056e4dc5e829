/** The status of a healthy pair. Tests change only what they are about. */
import { epoch, seq, type HealthCheck } from '../../../src/core/pair/index.ts';
import type { ServerStatus } from '../../../src/reports/index.ts';

export const since = new Date(2026, 11, 14, 3, 12).getTime();

export const active: ServerStatus = {
  server: 'primary',
  state: 'ACTIVE',
  since,
  why: 'the record names both',
  peer: { state: 'PASSIVE', since, stamp: null, heardAt: null },
  lock: { isHeld: true, path: '/share/lock.lck', reliefFile: null, isKeeperAlive: true },
  isHoldingBack: false,
  epoch: 7,
  inSync: ['primary', 'secondary'],
  isNamed: true,
  stamp: { epoch: epoch(7), seq: seq(100) },
  floor: { epoch: epoch(7), seq: seq(1) },
  lag: { entries: 0, bytes: 0 },
  sync: null,
  clients: 412,
  queuedMessages: 1204,
  share: { isReachable: true, recordVersion: 15, mark: null },
  gateway: { hasEverAnswered: true, lastAnswered: true },
  looks: [],
  peerLacks: [],
  version: '0.9.0',
  pid: 4711,
  host: 'srv-a',
  isStartedAgain: true,
  listeners: [],
  problemsSince: {},
  integrity: { wholeAt: null, repairs: [], lost: [] },
  memory: {
    limit: { bytes: 2 ** 32, source: 'machine', heapBytes: 2 ** 31 },
    state: {
      level: 'ample',
      bytes: 2 ** 20,
      bytesMax: 2 ** 30,
      isStandbyLimit: false,
      kinds: [],
      offlineSessions: 0,
    },
  },
  store: { path: '/var/lib/lockstep/plant-a/primary/store', storeId: 'a1' },
};

export const passive: ServerStatus = {
  ...active,
  server: 'secondary',
  state: 'PASSIVE',
  host: 'srv-b',
  peer: { state: 'ACTIVE', since, stamp: null, heardAt: null },
  lock: { ...active.lock, isHeld: false },
};

export const alone: ServerStatus = {
  ...active,
  state: 'STANDALONE',
  inSync: ['primary'],
  peer: { state: 'DEAD', since, stamp: null, heardAt: null },
};

export const healthResult = (
  need: HealthCheck['need'],
  lack?: Pick<HealthCheck, 'why' | 'remedy'>,
): HealthCheck => ({
  need,
  isMet: lack === undefined,
  value: lack === undefined ? 'in order' : 'missing',
  at: since,
  why: '',
  remedy: '',
  ...lack,
});
