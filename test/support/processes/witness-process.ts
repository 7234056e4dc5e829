/** A real witness for a pair under test: the shipped program in a process of its own. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { required, type ServerName } from '../../../src/base/index.ts';
import { addHostedPair, requestWitnessInfo, witnessKey } from '../../../src/io/witness/index.ts';
import { SECRET, type PairUnderTest } from './pair.ts';

export const PAIR = { name: 'witnessed', key: witnessKey(SECRET) };

/** Returns the settings with which a server uses the witness. */
export const witnessSettings = (port: number, host = '127.0.0.1'): string[] => [
  ...[`pair.name=${PAIR.name}`, 'lock.kind=witness', `lock.at=${host}:${port}`],
  ...['lock.file=', `gateway.port=${port}`],
];

export class WitnessUnderTest {
  readonly directory: string;
  readonly port: number;
  readonly #host: string;
  readonly #pair: PairUnderTest;
  /** Additional variables for its next start. */
  environment: NodeJS.ProcessEnv = {};
  /** The start of its command line, for another machine. */
  inside: readonly string[] = [];
  #process: ChildProcess | null = null;

  constructor(pair: PairUnderTest, port: number, host = '127.0.0.1') {
    this.directory = join(pair.home, 'witness');
    this.port = port;
    this.#host = host;
    this.#pair = pair;
  }

  get pid(): number {
    return required(this.#process?.pid, 'a running witness');
  }

  /** The command line, for a test that starts the witness on another machine. */
  get command(): [string, ...string[]] {
    const place = ['--directory', this.directory, '--host', this.#host, '--port', String(this.port)];
    return [process.execPath, this.#pair.hosts.primary.main, 'witness', 'serve', ...place];
  }

  /** Creates a directory that has the pair and nothing else. */
  async createDirectory(): Promise<void> {
    await rm(this.directory, { recursive: true, force: true });
    await addHostedPair(this.directory, PAIR);
  }

  async startEmpty(): Promise<void> {
    await this.createDirectory();
    await this.start();
  }

  async start(): Promise<void> {
    const [program, ...args] = [...this.inside, ...this.command];
    this.#process = spawn(program, args, {
      stdio: ['ignore', 'ignore', 'inherit'],
      env: { ...process.env, ...this.environment },
    });
    await this.waitUntilResponding();
  }

  async waitUntilResponding(): Promise<void> {
    await this.#pair.until('the witness', () => this.#summary());
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#process;
    this.#process = null;
    if (child?.kill(signal) === true) await once(child, 'exit');
  }

  /** Resolves when this server has the lock, and the record names it as the holder and both stores as in sync. */
  async waitForRecord(active: ServerName): Promise<void> {
    await this.#pair.until(`a record of the ${active} at the witness`, async () => {
      const { holder, reading } = (await this.#summary()) ?? {};
      const record = reading?.kind === 'record' ? reading.record : null;
      const { epoch } = (await this.#pair.status(active))?.stamp ?? {};
      const isCurrent = record?.holder === active && record.epoch === epoch;
      return holder === active && isCurrent && Object.keys(record.inSync).length === 2 ? true : null;
    });
  }

  async #summary() {
    const key = witnessKey(this.#pair.secretOfProfile ?? SECRET);
    const access = { host: this.#host, port: this.port, pair: PAIR.name, key };
    const asked = await requestWitnessInfo(access, { timeoutMs: 5_000, measures: false });
    return asked.kind === 'answered' ? asked.pair : null;
  }
}
