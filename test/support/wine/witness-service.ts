/** The witness of a pair under test, as a service under Wine. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import { required } from '../../../src/base/index.ts';
import { witnessFile } from '../../../src/setup/index.ts';
import { SECRET, type PairUnderTest } from '../processes/pair.ts';
import { WitnessUnderTest } from '../processes/witness-process.ts';
import type { Wine } from './wine.ts';

const DIRECTORY = 'C:\\ProgramData\\Lockstep\\witness';

export class WitnessService extends WitnessUnderTest {
  readonly logFile: string;
  readonly #wine: Wine;

  constructor(wine: Wine, pair: PairUnderTest, port: number) {
    super(pair, port);
    this.#wine = wine;
    this.logFile = wine.path(`${DIRECTORY}\\witness.log`);
    rmSync(wine.path(DIRECTORY), { recursive: true, force: true });
    onTestFinished(async () => void (await wine.cmd('lockstep witness uninstall')));
  }

  override get pid(): number {
    return required(this.#wine.processes(/^[^.]*node\.exe .* witness serve/)[0], 'a running witness');
  }

  get log(): string {
    return readFileSync(this.logFile, 'utf8');
  }

  install(more = ''): Promise<string> {
    return this.#wine.cmd(`lockstep witness install --host 127.0.0.1 --port ${this.port} ${more}`);
  }

  override async startEmpty(): Promise<void> {
    expect(await this.install()).toMatch(/^0: /);
    await this.addPair('lockstep witness add for-witness.yaml');
  }

  async addPair(command: string): Promise<void> {
    const { path, text } = witnessFile(this.#wine.path('for-witness.yaml'), {
      name: 'witnessed',
      secret: SECRET,
    });
    writeFileSync(path, text);
    expect(await this.#wine.cmd(command)).toMatch(/^0: Added .* is running/s);
    await this.waitUntilResponding();
  }

  override async start(): Promise<void> {
    expect(await this.#wine.cmd('net start lockstep-witness')).toMatch(/^0: .*started successfully/s);
    await this.waitUntilResponding();
  }

  /** Stops the service. Unlike that of Windows, Wine's `net stop` does not wait. */
  override async end(): Promise<void> {
    await this.#wine.cmd('net stop lockstep-witness');
    await this.waitUntilGone();
  }

  /** Neither the service's process nor the witness is left. */
  async waitUntilGone(): Promise<void> {
    await expect.poll(() => this.#wine.processes(/ witness serve/)).toEqual([]);
  }
}
