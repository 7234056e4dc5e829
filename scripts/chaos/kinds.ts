/**
 * The kinds of fault: what each does to a server, what it needs from the machine, and how it is undone.
 * `ChaosPair.recover` undoes the others, except for a clock that was changed. Faults that block a pair on purpose
 * (PROTOCOL.md §6) are not included.
 */
import { otherServer, type ServerName } from '../../src/base/index.ts';
import type { Capabilities } from './isolate.ts';
import type { ClockKind, ChaosPair } from './chaos-pair.ts';

export type Role = 'active' | 'passive' | 'both';

export type Kind = Readonly<{
  says: string;
  roles: readonly Role[];
  /** The duration in milliseconds is random between these two. */
  holdMs: readonly [number, number];
  /** True if it is part of a short run, because nothing in it waits for long timeouts. */
  isQuick: boolean;
  needs?: 'hosts' | 'disks' | 'clock';
  clock?: ClockKind;
  strike: (stage: ChaosPair, name: ServerName) => unknown;
  heal: (stage: ChaosPair, name: ServerName) => unknown;
}>;

const EVERYONE = ['active', 'passive', 'both'] as const;
const thaw = (stage: ChaosPair): void => stage.thaw();
const revive = (stage: ChaosPair): void => stage.restartAll();
const healNetwork = (stage: ChaosPair): void => stage.healNetwork();
const nothing = (): void => undefined;

const kinds = {
  kill: {
    says: 'kill -9',
    roles: EVERYONE,
    holdMs: [0, 2_500],
    isQuick: true,
    strike: async (stage, name) => {
      stage.signal(name, 'SIGKILL');
      await stage.pair.server(name).ended;
    },
    heal: revive,
  },
  terminate: {
    says: 'SIGTERM',
    roles: EVERYONE,
    holdMs: [0, 2_500],
    isQuick: true,
    strike: (stage, name) => stage.signal(name, 'SIGTERM'),
    heal: revive,
  },
  freeze: {
    says: 'SIGSTOP of the server; its keeper keeps running',
    roles: EVERYONE,
    holdMs: [100, 6_000],
    isQuick: true,
    strike: (stage, name) => stage.signal(name, 'SIGSTOP'),
    heal: thaw,
  },
  pause: {
    says: 'SIGSTOP of server and keeper, as if the machine were paused',
    roles: EVERYONE,
    holdMs: [100, 6_000],
    isQuick: true,
    strike: async (stage, name) => {
      await stage.signalKeeper(name, 'SIGSTOP');
      stage.signal(name, 'SIGSTOP');
    },
    heal: thaw,
  },
  keeperKill: {
    says: 'kill -9 of the keeper alone',
    roles: EVERYONE,
    holdMs: [0, 2_000],
    isQuick: true,
    strike: (stage, name) => stage.signalKeeper(name, 'SIGKILL'),
    heal: nothing,
  },
  keeperFreeze: {
    says: 'SIGSTOP of the keeper alone, as if the share hung',
    roles: EVERYONE,
    holdMs: [200, 5_000],
    isQuick: false,
    strike: (stage, name) => stage.signalKeeper(name, 'SIGSTOP'),
    heal: thaw,
  },
  cut: {
    says: 'backchannel traffic is held back in one direction or both',
    roles: EVERYONE,
    holdMs: [100, 5_000],
    isQuick: true,
    strike: (stage, name) => stage.backchannel.cut(name),
    heal: healNetwork,
  },
  reset: {
    says: 'the backchannel breaks and can reconnect immediately',
    roles: ['both'],
    holdMs: [0, 500],
    isQuick: true,
    strike: (stage) => stage.backchannel.reset(),
    heal: nothing,
  },
  switchover: {
    says: 'a switchover is requested, and the next fault happens during it',
    roles: ['active', 'passive'],
    holdMs: [0, 300],
    isQuick: true,
    strike: (stage, name) => {
      // The answer can be late or missing, if the next fault interferes.
      void stage.pair
        .client(name)
        .post('/switchover', { why: 'chaos' })
        .catch(() => undefined);
    },
    heal: nothing,
  },
  unplug: {
    says: "the host's cable is unplugged",
    roles: EVERYONE,
    holdMs: [200, 6_000],
    isQuick: false,
    needs: 'hosts',
    strike: (stage, name) => stage.unplug(name),
    heal: healNetwork,
  },
  mute: {
    says: 'all packets from the host are lost',
    roles: EVERYONE,
    holdMs: [200, 6_000],
    isQuick: false,
    needs: 'hosts',
    strike: (stage, name) => stage.dropOutgoing(name),
    heal: healNetwork,
  },
  deafen: {
    says: 'all packets to the host are lost',
    roles: EVERYONE,
    holdMs: [200, 6_000],
    isQuick: false,
    needs: 'hosts',
    strike: (stage, name) => stage.dropIncoming(name),
    heal: healNetwork,
  },
  fullDisk: {
    says: "the store's disk is full",
    roles: EVERYONE,
    holdMs: [500, 4_000],
    isQuick: false,
    needs: 'disks',
    strike: (stage, name) => stage.fillDisk(name),
    heal: (stage) => stage.healDisks(),
  },
  wallJump: {
    says: 'the wall clock jumps forward or back',
    roles: EVERYONE,
    holdMs: [1_200, 3_000],
    isQuick: false,
    needs: 'clock',
    clock: 'wall',
    // One clock goes back and the other forward, so that the difference between them changes.
    strike: (stage, name) => stage.jumpClock(name, name === 'primary' ? -3_600 : 86_400),
    heal: nothing,
  },
  clockJump: {
    says: 'all clocks of the server jump ahead, as after an unnoticed pause',
    roles: EVERYONE,
    holdMs: [1_200, 3_000],
    isQuick: false,
    needs: 'clock',
    clock: 'whole',
    strike: (stage, name) => stage.jumpClock(name, 45),
    heal: nothing,
  },
} as const satisfies Record<string, Kind>;

export type KindName = keyof typeof kinds;
export const KINDS: Readonly<Record<KindName, Kind>> = kinds;
export const KIND_NAMES = Object.keys(kinds) as readonly KindName[]; // `keys` loses the type of its result.

/** Returns the kinds that are possible on this machine. */
export const possibleKinds = ({ hosts, mayMount, fakeTime }: Capabilities): KindName[] =>
  KIND_NAMES.filter((name) => {
    const { needs } = KINDS[name];
    if (needs === 'hosts') return hosts !== null;
    if (needs === 'disks') return mayMount;
    return needs !== 'clock' || fakeTime !== null;
  });

/** Returns the servers with a role, by the last known active server. */
export const serversOf = (role: Role, active: ServerName): ServerName[] =>
  role === 'active' ? [active] : role === 'passive' ? [otherServer(active)] : [active, otherServer(active)];
