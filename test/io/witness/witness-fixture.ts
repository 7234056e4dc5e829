/** A real witness in the test's process, with one pair, and keepers that reach it through relays of their own. */
import { cp, mkdir, mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { LogLine, ServerName } from '../../../src/base/index.ts';
import type { WitnessAccess } from '../../../src/io/witness-client/index.ts';
import { pairDirectory } from '../../../src/io/witness/directory.ts';
import {
  addHostedPair,
  startWitness,
  witnessKey,
  type RunningWitness,
} from '../../../src/io/witness/index.ts';
import { freePorts } from '../../support/free-ports.ts';
import { StallingRelay } from './stalling-relay.ts';
import { InProcessKeeper } from './in-process-keeper.ts';

export const PAIR = { name: 'plant-a', key: witnessKey('the-secret-of-plant-a') };

export class WitnessFixture {
  readonly home: string;
  readonly directory: string;
  readonly port: number;
  readonly lines: LogLine[] = [];
  readonly #keepers: InProcessKeeper[] = [];
  readonly #cables: StallingRelay[] = [];
  #witness: RunningWitness | null = null;

  private constructor(home: string, port: number) {
    this.home = home;
    this.directory = join(home, 'witness');
    this.port = port;
  }

  static async create(): Promise<WitnessFixture> {
    const fixture = new WitnessFixture(
      await mkdtemp(join(tmpdir(), 'lockstep-witness-')),
      await freePorts(1),
    );
    await addHostedPair(fixture.directory, PAIR);
    await fixture.start();
    return fixture;
  }

  get access(): WitnessAccess {
    return { host: '127.0.0.1', port: this.port, pair: PAIR.name, key: PAIR.key };
  }

  get codes(): string[] {
    return this.lines.flatMap(({ code }) => code ?? []);
  }

  copyFile(copy: 1 | 2): string {
    return join(pairDirectory(this.directory, PAIR.name), `copy-${copy}`);
  }

  async start(): Promise<void> {
    const { directory, port } = this;
    const log = { write: (line: LogLine) => void this.lines.push(line) };
    this.#witness = await startWitness({ directory, host: '127.0.0.1', port, release: '1.2.3', log });
  }

  async stop(): Promise<void> {
    await this.#witness?.close();
    this.#witness = null;
  }

  async restart(meanwhile: () => Promise<unknown> = async () => undefined): Promise<void> {
    await this.stop();
    await meanwhile();
    await this.start();
  }

  /** `forMs`: how long its holds last without a heartbeat. */
  async keeper(
    server: ServerName,
    forMs = 30_000,
    beatMs = 40,
  ): Promise<{ keeper: InProcessKeeper; cable: StallingRelay }> {
    const storeDirectory = join(this.home, `store-${this.#keepers.length}`);
    const cable = await StallingRelay.to(this.port);
    await mkdir(storeDirectory);
    const lock = { kind: 'witness', ...this.access, port: cable.port, forMs, beatMs } as const;
    const keeper = new InProcessKeeper({
      server,
      lock,
      storeDirectory,
      keeperTimeout: 12_000,
      probeInterval: 40,
    });
    this.#keepers.push(keeper);
    this.#cables.push(cable);
    return { keeper, cable };
  }

  corrupt(copies: readonly (1 | 2)[]): Promise<void> {
    return this.restart(async () => {
      for (const copy of copies) {
        const file = await open(this.copyFile(copy), 'r+');
        await file.write('not a copy of anything', 100);
        await file.close();
      }
    });
  }

  /** Copies the pairs while the witness is running. Returns the function that puts the copy back. */
  async backUp(): Promise<() => Promise<void>> {
    const [pairs, backup] = [join(this.directory, 'pairs'), await mkdtemp(join(this.home, 'backup-'))];
    await cp(pairs, backup, { recursive: true });
    return () => this.restart(() => cp(backup, pairs, { recursive: true }));
  }

  async close(): Promise<void> {
    for (const keeper of this.#keepers) keeper.kill();
    await Promise.all(this.#keepers.map((keeper) => keeper.close()));
    for (const cable of this.#cables) cable.close();
    await this.stop();
    await rm(this.home, { recursive: true, force: true });
  }
}
