/** A running witness: its directory, its pairs, its port and its clock. */
import { statfs } from 'node:fs/promises';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { ThrottledWarnings, type Log } from '../../base/index.ts';
import { WITNESS_KNOWS } from '../../core/witness/index.ts';
import { SystemClock } from '../system/index.ts';
import {
  lineOf,
  machineId,
  witnessErrors,
  type WitnessInfo,
  type WitnessKeys,
} from '../witness-client/index.ts';
import { PairConnections } from './pair-connections.ts';
import {
  inDirectory,
  pairDirectory,
  pairDirectories,
  prepareDirectory,
  readPairEntry,
  describeFsError,
  witnessId,
  writePairEntry,
  keysDigest,
} from './directory.ts';
import { WitnessListener } from './witness-listener.ts';
import { HostedPair } from './hosted-pair.ts';
import { lockWitnessDirectory } from './directory-lock.ts';

/**
 * `directory` is created if it is missing. An empty `host` means all addresses.
 * `release`: the version of this program.
 */
export type WitnessSettings = Readonly<{
  directory: string;
  host: string;
  port: number;
  release: string;
  log: Log;
}>;

export type RunningWitness = Readonly<{
  id: string;
  port: number;
  /** Stores the marks and stops. Keepers resume their holds if the witness is back in time. */
  close: () => Promise<void>;
}>;

const TICK_MS = 100;
/** If the clock advances by more than this between two ticks, the witness was frozen, and the excess is not counted. */
const TICK_GAP_MS_MAX = 2 * TICK_MS;

/** Fulfils when the witness listens. Rejects with a `WitnessError`. */
export async function startWitness(settings: WitnessSettings): Promise<RunningWitness> {
  const witness = new Witness(settings);
  try {
    return { ...(await witness.start()), close: () => witness.close() };
  } catch (error) {
    await witness.close();
    throw error;
  }
}

class Witness {
  readonly #settings: WitnessSettings;
  readonly #warnings: ThrottledWarnings;
  readonly #listener: WitnessListener;
  /** By the pairs' directories. */
  readonly #pairs = new Map<string, PairConnections>();
  /** The directories that were reported as unreadable. */
  readonly #ignored = new Set<string>();
  readonly #machine = machineId();
  #id = '';
  #release: (() => Promise<void>) | null = null;
  #ticks: NodeJS.Timeout | undefined;
  #scanning: Promise<unknown> = Promise.resolve();
  #isClosed = false;
  #uptimeMs = 0;
  /** Null until the witness listens, because no heartbeat can arrive before then. */
  #lastTickAt: number | null = null;

  constructor(settings: WitnessSettings) {
    this.#settings = settings;
    this.#warnings = new ThrottledWarnings(new SystemClock(), settings.log);
    this.#listener = new WitnessListener(this.#warnings, (socket, name, key) =>
      this.#onAuthenticated(socket, name, key),
    );
  }

  async start(): Promise<Pick<RunningWitness, 'id' | 'port'>> {
    const { directory, host, port } = this.#settings;
    const opening = inDirectory(directory, async () => {
      await prepareDirectory(directory);
      this.#release = await lockWitnessDirectory(directory, (socket) => void this.#onLocalConnection(socket));
      this.#id = await witnessId(directory);
      await this.#scan();
    });
    this.#scanning = opening.catch(() => (this.#isClosed = true));
    await opening;
    const listening = await this.#listener.listen(host, port);
    this.#lastTickAt = performance.now();
    this.#ticks = setInterval(() => {
      this.#uptime();
      for (const { pair } of this.#pairs.values()) pair.tick();
    }, TICK_MS);
    return { id: this.#id, port: listening };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#ticks);
    this.#listener.close();
    await this.#scanning;
    await Promise.all([...this.#pairs.keys()].map((home) => this.#drop(home, true)));
    const release = this.#release;
    this.#release = null;
    await release?.();
  }

  #uptime(): number {
    if (this.#lastTickAt === null) return 0;
    const now = performance.now();
    this.#uptimeMs += Math.min(now - this.#lastTickAt, TICK_GAP_MS_MAX);
    this.#lastTickAt = now;
    return this.#uptimeMs;
  }

  #onAuthenticated(socket: TLSSocket, name: string, key: string): void {
    const connections = this.#pairs.get(pairDirectory(this.#settings.directory, name));
    // The pair may have been removed during the handshake.
    if (connections === undefined) socket.destroy();
    else connections.take(socket, key);
  }

  #setKeys(pair: HostedPair, keys: WitnessKeys): Promise<void> {
    const { directory, log } = this.#settings;
    const store = async (): Promise<void> => {
      const { entry } = pair;
      const given = entry.given ?? keysDigest(entry);
      await writePairEntry(directory, pairDirectory(directory, entry.name), { ...entry, ...keys, given });
      await this.#scan();
      log.write({
        level: 'info',
        text: `${entry.name}: a server has set ${keys.otherKey === undefined ? 'one key' : 'two keys'}`,
      });
    };
    const stored = this.#scanning.then(() => inDirectory(directory, store));
    this.#scanning = stored.catch(() => undefined);
    return stored;
  }

  /** A command on this machine has changed the directory, or lists the pairs. */
  async #onLocalConnection(socket: Socket): Promise<void> {
    this.#scanning = this.#scanning.then(() => this.#scan()).catch(() => undefined);
    await this.#scanning;
    if (this.#isClosed) return void socket.destroy();
    const summaries = await Promise.all([...this.#pairs.values()].map(({ pair }) => pair.summary()));
    socket.end(lineOf(summaries), () => socket.destroy());
  }

  /** Updates the pairs in memory to match the directory. */
  async #scan(): Promise<void> {
    if (this.#isClosed) return;
    const homes = new Set(await pairDirectories(this.#settings.directory));
    for (const home of this.#pairs.keys()) if (!homes.has(home)) await this.#drop(home, false);
    for (const home of homes)
      await this.#load(home).catch((error: unknown) => this.#ignore(home, describeFsError(error)));
    this.#listener.admit([...this.#pairs.values()].map(({ pair }) => pair.entry));
  }

  async #load(home: string): Promise<void> {
    const { directory, release, log } = this.#settings;
    const entry = await readPairEntry(home);
    if (entry === null) return this.#ignore(home, 'pair.json is missing or damaged');
    // A copy of a pair's directory beside it must not become a second record of that pair.
    if (home !== pairDirectory(directory, entry.name)) return this.#ignore(home, 'the directory was renamed');
    this.#ignored.delete(home);
    const known = this.#pairs.get(home);
    if (known?.pair.entry.added === entry.added) {
      known.pair.entry = entry;
      known.endOutdated();
      return;
    }
    await this.#drop(home, false);
    // One good file is enough, so a failure must not keep the pair out.
    for (const file of await writePairEntry(directory, home, entry).catch(() => []))
      log.write({ level: 'warn', code: 'LS_WITNESS_COPY', text: witnessErrors.LS_WITNESS_COPY(file) });
    const pair = await HostedPair.load(entry, home, { uptime: () => this.#uptime(), log });
    const about = (of: HostedPair, measures: boolean): Promise<WitnessInfo> => this.#about(of, measures);
    const setKeys = (of: HostedPair, keys: WitnessKeys): Promise<void> => this.#setKeys(of, keys);
    this.#pairs.set(home, new PairConnections(pair, { release, about, setKeys, warnings: this.#warnings }));
  }

  #ignore(home: string, why: string): void {
    if (this.#ignored.has(home) || this.#pairs.has(home)) return;
    this.#ignored.add(home);
    const code = 'LS_WITNESS_PAIR_FILE';
    this.#settings.log.write({ level: 'error', code, text: witnessErrors[code](home, why) });
  }

  async #drop(home: string, stores: boolean): Promise<void> {
    const connections = this.#pairs.get(home);
    this.#pairs.delete(home);
    const closing = connections?.pair.close(stores);
    connections?.endAll();
    await closing;
  }

  async #about(pair: HostedPair, measures: boolean): Promise<WitnessInfo> {
    const { directory, release } = this.#settings;
    const space = await statfs(directory).catch(() => null);
    return {
      id: this.#id,
      release,
      knows: WITNESS_KNOWS,
      machine: this.#machine,
      storeMs: measures ? await pair.measure() : null,
      freeBytes: space === null ? null : space.bavail * space.bsize,
      pair: await pair.summary(),
    };
  }
}
