/** Runs two whole servers in this process, with stores of their own. No other part knows about them. */
import { createHmac } from 'node:crypto';
import { join } from 'node:path';
import type { Cancel, Clock, Log, Random } from '../../base/index.ts';
import { PAGING } from '../../core/broker/index.ts';
import { FORMATS, incarnation, stepPair, type ServerName } from '../../core/pair/index.ts';
import { NodeScrypt } from '../../io/passwords/index.ts';
import { openStoreRoot } from '../../io/store/index.ts';
import type { Listener } from '../../ports/index.ts';
import type { Profile } from '../../profile/index.ts';
import { AccessGate } from '../../runtime/access/index.ts';
import { Server, type ServerSettings } from '../../runtime/server/index.ts';
import { scratchPorts } from './scratch-ports.ts';

export type ScratchPairParts = Readonly<{
  profile: Pick<Profile, 'mqtt' | 'access' | 'timing'>;
  directory: string;
  /** The port for the clients of the active server. */
  listener: Listener;
  /** Timeout for opening and for closing. */
  patienceMs: number;
  clock: Clock;
  random: Random;
  log: Log;
}>;

/**
 * The smallest possible journal, because a new segment is filled with zeros, on the disk that the real store needs.
 */
const JOURNAL = { segmentSize: 1024 * 1024, retain: 0 };
const PROGRAM = 'rehearsal';

/**
 * Calls `work` with the active server once the pair is protected, and stops both servers afterwards. Rejects if the
 * pair does not start.
 */
export async function withScratchPair<T>(
  parts: ScratchPairParts,
  work: (active: Server) => Promise<T>,
): Promise<T> {
  const { directory, listener, clock, random, log } = parts;
  const portsOf = scratchPorts();
  const servers: Server[] = [];
  const tell: { ready?: (active: Server) => void; trouble?: (why: Error) => void } = {};
  const started = new Promise<Server>((ready, trouble) => Object.assign(tell, { ready, trouble }));
  started.catch(() => undefined);
  const stepped = (): void => {
    const [primary, secondary] = servers;
    if (primary?.pair.takesClients === true && secondary?.pair.state === 'PASSIVE') tell.ready?.(primary);
  };
  const failed = (why: string): void => tell.trouble?.(new Error(why));
  try {
    for (const me of ['primary', 'secondary'] as const) {
      const program = { program: PROGRAM, knows: FORMATS.knows };
      const root = openStoreRoot(join(directory, me), { random, log, journal: JOURNAL, program });
      const listeners = me === 'primary' ? [listener] : [];
      const ports = { ...portsOf(me), root, listeners, clock, random, log };
      servers.push(
        await Server.open(settingsOf(me, parts), ports, { stepped, yields: () => undefined, failed }),
      );
    }
    for (const { pair } of servers) await pair.start();
    return await work(await within(parts, started));
  } finally {
    // Neither server tells the other that it stops. The other would write a record while its store is removed.
    const stops = servers.map(async ({ pair, replication }) => {
      await pair.abandon('the rehearsal is over');
      await replication.rest();
      await replication.close();
    });
    // If a disk fails, closing never finishes.
    await within(parts, Promise.all(stops));
  }
}

function settingsOf(me: ServerName, { profile, patienceMs, random }: ScratchPairParts): ServerSettings {
  const key = (): Buffer => createHmac('sha256', random.id()).digest();
  return {
    me,
    pair: PROGRAM,
    program: PROGRAM,
    incarnation: incarnation(random.id()),
    formats: FORMATS,
    step: stepPair,
    // A machine that is starting is busy.
    timing: {
      ...profile.timing,
      peerTimeout: patienceMs,
      ackTimeout: patienceMs,
      claimTimeout: patienceMs,
      startupWait: patienceMs,
    },
    mqtt: profile.mqtt,
    answers: () => [],
    addresses: { peer: { host: '', isAssumed: true }, own: null },
    mayFoundAlone: false,
    access: (broker) =>
      new AccessGate({
        state: () => broker.access,
        options: { ...profile.access, anonymous: 'allow' },
        hashing: new NodeScrypt(),
        key: key(),
        decoyKey: key(),
        nonce: () => random.id(),
      }),
    clients: { peerReference: () => null, self: { version: '', heapBytes: () => 0, pair: () => null } },
    paging: PAGING,
    checkpoint: { intervalMs: patienceMs, bytesMax: Infinity, freshBytesMax: Infinity },
    room: { keptBytes: 0, keptPart: 0, comingBytesMax: 0 },
    queues: [],
    plugins: [],
  };
}

async function within<T>({ clock, patienceMs }: ScratchPairParts, work: Promise<T>): Promise<T> {
  let cancel: Cancel = () => undefined;
  const late = new Promise<never>((_, reject) => {
    cancel = clock.after(patienceMs, () => reject(new Error(`not within ${patienceMs} ms`)));
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    cancel();
  }
}
