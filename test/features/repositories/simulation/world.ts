/**
 * Two servers with one directory each, in virtual time. People edit files, processes die at any step, and the
 * roles change. The pair itself behaves as guaranteed: the next active server has every committed note.
 */
import {
  generationFrom,
  parseManifestLine,
  type Generation,
} from '../../../../src/features/repositories/core/index.ts';
import type { SyncedDirectory } from '../../../../src/features/repositories/ports.ts';
import type { PeerRpc } from '../../../../src/ports/index.ts';
import { Repositories, RepositoryFileSync } from '../../../../src/features/repositories/runtime/index.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { SimRandom } from '../../../../src/verify/simulator/time/sim-random.ts';
import { hashOf, SimDirectory, SimDirectoryDisk } from './sim-directory.ts';

type Name = 'primary' | 'secondary';
const NAMES: readonly Name[] = ['primary', 'secondary'];
const otherOf = (name: Name): Name => (name === 'primary' ? 'secondary' : 'primary');
const PATHS = ['a', 'b', 'app/one', 'app/two', 'app/deep/three'];
/** Maximum. */
const PUBLICATION_MS = 3_000;
const TEXTS = ['x', 'y', 'z'];

type Process = {
  id: string;
  folder: SimDirectory;
  repository: RepositoryFileSync;
  answerers: Map<string, (question: unknown) => Promise<unknown>>;
  /** Rejects when the process dies, because connections then break. */
  broken: Promise<never>;
  breaks: (why: Error) => void;
};

/** Deliberate errors for tests. */
export type Planted = Readonly<{
  folder?: (folder: SimDirectory) => SyncedDirectory;
  answer?: (subject: string, answer: unknown) => unknown;
  sync?: 'full' | 'partial' | 'none';
}>;

export class RepositoryWorld {
  readonly clock = new SimClock();
  readonly random: SimRandom;
  readonly faults: string[] = [];
  readonly disks = { primary: new SimDirectoryDisk(), secondary: new SimDirectoryDisk() };
  readonly notes: Record<Name, string | null> = { primary: null, secondary: null };
  /**
   * The paths that people have changed, with the time. They are removed when the directory equals the list
   * and no earlier publication is in progress.
   */
  readonly touched = { primary: new Map<string, number>(), secondary: new Map<string, number>() };
  readonly processes: Record<Name, Process | null> = { primary: null, secondary: null };
  /** Servers that may take over. */
  inSync = new Set<Name>(NAMES);
  serving: Name | null = null;
  generations = 0;
  takeovers = 0;
  readonly #planted: Planted;
  readonly #listed = new Map<string, Record<string, string>>();
  #ids = 0;
  #edits = 0;

  constructor(seed: number, planted: Planted = {}) {
    this.random = new SimRandom(seed);
    this.#planted = planted;
  }

  start(name: Name): void {
    const folder = new SimDirectory(this.disks[name], this.clock, this.random);
    const answerers: Process['answerers'] = new Map();
    const repository = new RepositoryFileSync({
      name: 'site',
      me: name,
      other: otherOf(name),
      settings: { path: '/site', sync: this.#planted.sync ?? 'full', ignore: [], swap: [], swapIn: [] },
      times: { settleTime: 200, scanInterval: 5_000, asideTime: 1e9, asideSizeMax: 1e9 },
      directory: this.#planted.folder?.(folder) ?? folder,
      rpc: this.#questions(name),
      generationStore: {
        read: () => generationFrom(this.notes[name]),
        write: (generation, done) => this.#write(name, folder, generation, done),
      },
      clock: this.clock,
      log: { write: () => undefined },
      newId: () => `word ${++this.#ids}`,
      emit: () => undefined,
    });
    // The same answers as from a real server.
    new Repositories(
      new Map([['site', repository]]),
      { handle: (subject, act) => void answerers.set(subject, act) },
      { backlog: () => 0, clock: this.clock },
    );
    let breaks: Process['breaks'] = () => undefined;
    const broken = new Promise<never>((_, reject) => (breaks = reject));
    broken.catch(() => undefined);
    this.processes[name] = { id: `process ${++this.#ids}`, folder, repository, answerers, broken, breaks };
    this.#announceRoles();
  }

  kill(name: Name): void {
    const process = this.processes[name];
    if (process === null) return;
    process.folder.isStopped = true;
    process.breaks(new Error('the connection broke off'));
    void process.repository.close();
    this.processes[name] = null;
    for (const path of this.disks[name].crash(this.random)) this.touched[name].set(path, this.clock.now());
    const other = otherOf(name);
    if (this.serving === name) {
      this.serving = null;
      if (this.processes[other] !== null && this.inSync.has(other)) this.#takeOver(other);
    } else if (this.serving === other) this.inSync = new Set([other]);
    this.#announceRoles();
  }

  switchover(): void {
    const { serving } = this;
    if (serving === null || this.inSync.size < 2 || this.processes[otherOf(serving)] === null) return;
    this.#takeOver(otherOf(serving));
    this.inSync = new Set(NAMES);
    this.#announceRoles();
  }

  /** Makes an eligible server active. The other one catches up. */
  settleRoles(): void {
    const able = NAMES.filter((name) => this.processes[name] !== null && this.inSync.has(name));
    const [first] = able;
    if (this.serving === null && first !== undefined) this.#takeOver(first);
    if (this.serving !== null && this.processes[otherOf(this.serving)] !== null) {
      this.notes[otherOf(this.serving)] = this.notes[this.serving];
      this.inSync = new Set(NAMES);
    }
    this.#announceRoles();
  }

  /** An operator chooses the server whose files to keep, because both have some and nothing was copied yet. */
  decide(from: Name = this.serving ?? 'primary'): void {
    for (const name of NAMES) {
      const repository = this.processes[name]?.repository;
      if (repository?.view.text.includes('both servers have files of their own') === true)
        for (const each of NAMES) this.processes[each]?.repository.sync(false, from);
    }
  }

  edit(name: Name, file: Readonly<{ path: string; text: string }> | null = null): void {
    const disk = this.disks[name];
    if (file !== null) {
      disk.edit(file.path, file.text);
      disk.settle();
      return;
    }
    for (let left = 1 + this.random.below(3); left > 0; left -= 1) {
      const path = PATHS[this.random.below(PATHS.length)] ?? 'a';
      const text =
        this.random.below(4) === 0 ? null : `${TEXTS[this.random.below(3)] ?? ''}${++this.#edits % 7}`;
      this.touched[name].set(path, this.clock.now());
      disk.edit(path, text);
    }
  }

  /** Returns the files in this note, by path. The hash of a text is the text itself here. */
  listed(name: Name): Record<string, string> {
    const generation = generationFrom(this.notes[name]);
    if (generation === null) return {};
    const known = this.#listed.get(generation.hash);
    if (known !== undefined) return known;
    const text = NAMES.map((one) => this.disks[one].lists.get(generation.hash)).find(
      (one) => one !== undefined,
    );
    const rows = (text ?? '').split('\n').flatMap((line) => (line === '' ? [] : parseManifestLine(line)));
    const listed = Object.fromEntries(rows.map(({ path, hash }) => [path, hash] as const).sort());
    if (text !== undefined) this.#listed.set(generation.hash, listed);
    return listed;
  }

  hashes(name: Name): Record<string, string> {
    return Object.fromEntries(
      Object.entries(this.disks[name].contents).map(([path, text]) => [path, hashOf(text)]),
    );
  }

  /**
   * If a directory is marked as complete, it has every file of the list and no unknown ones, except for
   * people's changes.
   */
  check(): void {
    for (const name of NAMES) {
      const generation = generationFrom(this.notes[name]);
      if (this.processes[name] === null || generation === null) continue;
      if (!this.disks[name].mark.whole.includes(generation.hash)) continue;
      const [listed, found] = [this.listed(name), this.hashes(name)];
      const wrong = [...new Set([...Object.keys(listed), ...Object.keys(found)])].filter(
        (path) => listed[path] !== found[path],
      );
      const own = wrong.filter((path) => !this.touched[name].has(path));
      if (own.length > 0)
        this.faults.push(
          `${this.clock.now()} ms: the ${name} calls itself whole, and differs in ${own.join(', ')}`,
        );
      if (wrong.length > 0) continue;
      for (const [path, at] of this.touched[name])
        if (this.clock.now() - at > PUBLICATION_MS) this.touched[name].delete(path);
    }
  }

  #takeOver(name: Name): void {
    this.serving = name;
    this.takeovers += 1;
    this.inSync = new Set([name]);
  }

  #announceRoles(): void {
    for (const name of NAMES) {
      const other = this.processes[otherOf(name)];
      const isPassive = this.serving === otherOf(name) && this.inSync.has(name);
      const role = this.serving === name ? 'serving' : isPassive ? 'following' : 'waiting';
      this.processes[name]?.repository.update(role, other?.id ?? null);
    }
  }

  /**
   * The note is committed when every server in sync has it. After a crash, either the other server has it or
   * none.
   */
  #write(name: Name, folder: SimDirectory, generation: Generation, done: () => void): void {
    const text = JSON.stringify(generation);
    this.clock.after(this.random.below(5), () => {
      if (folder.isStopped || this.serving !== name) return;
      for (const one of this.inSync) this.notes[one] = text;
      this.generations += 1;
      for (const one of this.inSync) this.processes[one]?.repository.wake();
      this.#checkHeld(generation);
      this.clock.after(this.random.below(5), () => folder.isStopped || this.serving !== name || done());
    });
  }

  /** The list never contains files that one of the servers is missing. */
  #checkHeld({ hash }: Generation): void {
    for (const name of this.inSync) {
      const { files, held } = this.disks[name].now;
      const here = new Set([...held.keys(), ...[...files.values()].map(({ text }) => hashOf(text))]);
      const lacking = Object.entries(this.listed(name)).filter(
        ([path, one]) => !here.has(one) && !this.touched[name].has(path),
      );
      if (lacking.length > 0)
        this.faults.push(
          `${this.clock.now()} ms: list ${hash.slice(0, 6)} counts, and the ${name} lacks ${lacking.join()}`,
        );
    }
  }

  #questions(name: Name): Pick<PeerRpc, 'request' | 'fetch'> {
    const request = async (subject: string, question: unknown): Promise<unknown> => {
      const asker = this.processes[name];
      const other = this.processes[otherOf(name)];
      await new Promise<void>((settle) => void this.clock.after(this.random.below(4), settle));
      const answerer = other?.answerers.get(subject);
      if (
        other === null ||
        answerer === undefined ||
        other !== this.processes[otherOf(name)] ||
        asker !== this.processes[name]
      )
        return { kind: 'silent', why: 'nobody is there' };
      try {
        const value = await Promise.race([answerer(question), other.broken]);
        const told = this.#planted.answer?.(subject, value) ?? value;
        return {
          kind: 'answered',
          value:
            subject === 'repository-files' || subject === 'repository-list'
              ? until(other.broken, told as AsyncIterable<Uint8Array>)
              : told,
        };
      } catch (error) {
        return { kind: other.folder.isStopped ? 'silent' : 'refused', why: String(error) };
      }
    };
    return { request, fetch: request } as Pick<PeerRpc, 'request' | 'fetch'>;
  }
}

async function* until(broken: Promise<never>, stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const pieces = stream[Symbol.asyncIterator]();
  while (true) {
    const { done, value } = await Promise.race([pieces.next(), broken]);
    if (done === true) return;
    yield value;
  }
}
