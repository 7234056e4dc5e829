/** A real pair with a real witness, and traffic. */
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import type { ServerName, StateName } from '../../../src/base/index.ts';
import { serves } from '../../../src/core/pair/index.ts';
import { verdict, type ServerVerdict } from '../../../src/core/verdict/index.ts';
import { freePorts } from '../free-ports.ts';
import type { PairUnderTest } from './pair.ts';
import { freshPair, Traffic } from './traffic.ts';
import { witnessSettings, WitnessUnderTest } from './witness-process.ts';

export class WitnessedPair {
  readonly pair: PairUnderTest;
  readonly witness: WitnessUnderTest;
  traffic!: Traffic;
  active: ServerName = 'primary';
  passive: ServerName = 'secondary';
  /** A server that has just woken up reports its old state for a moment. It acknowledges nothing in it. */
  isWaking = false;
  readonly #bothServed: string[] = [];
  #isStopped = false;

  private constructor(pair: PairUnderTest, witness: WitnessUnderTest) {
    this.pair = pair;
    this.witness = witness;
  }

  /** `prepare` is called before the servers start. */
  static async start(
    perSecond = 100,
    sets: readonly string[] = [],
    prepare?: (pair: PairUnderTest) => void,
  ): Promise<WitnessedPair> {
    const port = await freePorts(1);
    const pair = await freshPair([...witnessSettings(port), ...sets]);
    prepare?.(pair);
    return WitnessedPair.startWith(pair, new WitnessUnderTest(pair, port), perSecond);
  }

  /** Neither may be running yet. */
  static async startWith(
    pair: PairUnderTest,
    witness: WitnessUnderTest,
    perSecond: number,
  ): Promise<WitnessedPair> {
    const site = new WitnessedPair(pair, witness);
    onTestFinished(() => {
      site.#isStopped = true;
      return site.witness.end('SIGKILL');
    });
    await site.witness.startEmpty();
    await site.pair.startBoth();
    void site.#watch();
    site.traffic = await Traffic.start(site.pair, perSecond);
    await site.waitUntilProtected();
    return site;
  }

  /** Waits until messages flow, the witness has the current record, and the pair counts as protected. */
  async waitUntilProtected(): Promise<void> {
    ({ active: this.active, passive: this.passive } = await this.pair.waitUntilProtected());
    this.isWaking = false;
    await this.witness.waitForRecord(this.active);
    await this.traffic.waitForAcks(20);
    await this.#waitForVerdict('protected');
  }

  async #waitForVerdict(word: ServerVerdict['word']): Promise<void> {
    await this.pair.until(`the verdict ${word}`, async () => {
      const [own, other] = await Promise.all([this.pair.status(this.active), this.pair.status(this.passive)]);
      return own !== null && other !== null && verdict(own, other).word === word ? true : null;
    });
  }

  /** `lockstep status` says what a failure would mean without the witness, and what to do. */
  async expectStatusWarning(): Promise<void> {
    await this.#waitForVerdict('atRisk');
    const { code, output } = await this.pair.run('status', this.active);
    const [head = '', ...rows] = output.split('\n');
    const column = rows.map((row) => row.slice(head.indexOf('primary'), head.indexOf('secondary')).trim());
    expect(code, output).toBe(10);
    expect(output).not.toContain('its keeper is not responding');
    expect(column.join(' ')).toMatch(
      /at risk: the service would stop if \w+ failed, .*the witness at .* start lockstep-witness there/,
    );
  }

  /** Returns a function that checks that neither server has changed its state since. */
  watchStates(): () => void {
    const states = (): string[][] =>
      [this.active, this.passive].map((name) => this.pair.server(name).states());
    const before = states();
    return () => expect(states(), this.pair.transcript()).toEqual(before);
  }

  async kill(name: ServerName): Promise<void> {
    this.pair.server(name).kill('SIGKILL');
    await this.pair.server(name).ended;
  }

  /** Kills the active server. The standby takes over, and the killed one comes back as the standby. */
  async failOver(): Promise<void> {
    const { active, passive } = this;
    await this.kill(active);
    await this.pair.waitForState(passive, 'STANDALONE');
    await this.traffic.waitForAcks(20);
    this.pair.start(active);
    await this.waitUntilProtected();
    expect(this.active).toBe(passive);
  }

  /**
   * The witness is unavailable for this long. The pair stays in service, and `status` warns of what a failure
   * would mean.
   */
  async runWithoutWitness(ms: number): Promise<void> {
    const expectSameStates = this.watchStates();
    const from = this.pair.server(this.active).lines.length;
    await this.witness.end('SIGKILL');
    await this.pair.server(this.active).line(/LS_PAIR_LOCK_LOST/, from);
    for (const until = Date.now() + ms; Date.now() < until; await pause(ms / 20)) {
      await this.#waitForVerdict('atRisk');
      await this.traffic.waitForAcks(20);
    }
    await this.expectStatusWarning();
    await this.witness.start();
    await this.waitUntilProtected();
    expectSameStates();
  }

  /** Nothing acknowledged was lost, and two servers were never active together. */
  async expectNothingLost(): Promise<void> {
    await this.traffic.expectNothingLost();
    expect(this.#bothServed, this.pair.transcript()).toEqual([]);
  }

  /** The primary is asked before and after the secondary, so a takeover between two requests does not count. */
  async #watch(): Promise<void> {
    while (!this.#isStopped) {
      const states: (StateName | null)[] = [];
      for (const name of ['primary', 'secondary', 'primary'] as const)
        states.push(await this.pair.state(name));
      const isExcused = this.isWaking && states.includes('ACTIVE');
      if (!isExcused && states.every((state) => state !== null && serves(state)))
        this.#bothServed.push(states.join());
      await pause(50);
    }
  }
}
