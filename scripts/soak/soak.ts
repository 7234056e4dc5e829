/** The soak: the pair and the clients of chaos run for a long time, beside further clients that come and go. */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { errorText, type ServerName } from '../../src/base/index.ts';
import { memoryMiB } from '../bench/processes.ts';
import { BOTH, ChaosPair } from '../chaos/chaos-pair.ts';
import { abilities } from '../chaos/isolate.ts';
import { Load } from '../chaos/load.ts';
import { finalCheck } from '../chaos/round.ts';
import { measureLastingState, PROBE_FLAGS } from './lasting-state.ts';
import {
  costFaults,
  costsTable,
  growthFaults,
  levelsTable,
  PERIODS,
  type Use,
  type UseSample,
} from './levels.ts';
import { Visitors } from './visitors.ts';

const RATE = { perSecond: 1_000, bytes: 300 };
/** The journal reaches this size during the warm-up. */
const JOURNAL = ['journal.segmentSize=8 MiB', 'journal.retain=32 MiB'];
const STEP_MS = 10_000;
const FAILOVER_MS = 600_000;
const RECOVERY_MS = 120_000;
/** Maximum time without progress. */
const STALL_MS = 900_000;
/** In a shorter run, the warm-up takes more than the first period. */
const LEVEL_MINUTES_MIN = 30;
/** So many of each kind of lasting state. */
const LASTING_COUNT = 100;

export type SoakResult = Readonly<{
  report: string;
  broken: readonly string[];
  samples: readonly UseSample[];
  consoles: string;
}>;

export class Soak {
  readonly #stage: ChaosPair;
  readonly #load: Load;
  readonly #visitors: Visitors;
  readonly #samples: UseSample[] = [];
  readonly #broken: string[] = [];
  #failovers = 0;
  #progressAt = performance.now();

  private constructor(stage: ChaosPair) {
    this.#stage = stage;
    for (const name of BOTH) {
      stage.pair.serverSettings[name].push(...JOURNAL);
      const host = stage.pair.hosts[name];
      // On a busy standby, the warm-up holds 16 files and two stores for up to ten minutes, which looks like a leak.
      const environment = { ...host.environment, LOCKSTEP_WARM_UP: 'no' };
      stage.pair.hosts[name] = { ...host, environment, flags: PROBE_FLAGS };
      stage.start(name);
    }
    this.#load = new Load(stage, RATE, 1);
    this.#visitors = new Visitors(stage);
  }

  static async run(minutes: number, signal: AbortSignal): Promise<SoakResult> {
    const stage = await ChaosPair.open(
      abilities(false),
      { disks: false, clock: null },
      { timeouts: 'short', hasWitness: true },
    );
    return new Soak(stage).#run(minutes, signal).finally(() => stage.close());
  }

  async #run(minutes: number, signal: AbortSignal): Promise<SoakResult> {
    const [stage, broken, samples] = [this.#stage, this.#broken, this.#samples];
    const lines: string[] = [];
    try {
      const { queue, faults, growths } = await Promise.race([
        this.#runPhases(minutes * 60_000),
        this.#rejectOnStall(signal),
      ]);
      const [jms, visitors] = [this.#load.jms.counts, this.#visitors.counts];
      broken.push(...faults, ...costFaults(growths));
      lines.push(
        `${costsTable(growths)}\n`,
        `- ${minutes} minutes on Node ${process.versions.node}, with ${this.#failovers} failovers by kill -9`,
        `- MQTT: ${queue.acknowledged} acknowledged, ${queue.lost} lost, ${queue.duplicates} duplicates, ${queue.unknown} never acknowledged`,
        `- JMS programs: ${jms.accepted} accepted, ${jms.commits} commits`,
        `- STOMP: ${jms.receipts} receipts`,
        `- ${visitors.clients} clients came and went, and received their ${visitors.messages} messages`,
      );
      if (minutes >= LEVEL_MINUTES_MIN) broken.push(...growthFaults(samples));
      else lines.push(`- Growth is checked only in runs of ${LEVEL_MINUTES_MIN} minutes or more`);
    } catch (failure) {
      broken.push(errorText(failure).split('\n')[0] ?? '');
    }
    await this.#load.end();
    broken.push(...stage.unexpectedExits, ...this.#load.jms.violations);
    const report = [levelsTable(samples), '', ...lines, ...broken.map((what) => `- BROKEN: ${what}`)].join(
      '\n',
    );
    return { report, broken, samples, consoles: stage.pair.transcript() };
  }

  async #rejectOnStall(signal: AbortSignal): Promise<never> {
    while (performance.now() - this.#progressAt < STALL_MS)
      await pause(STEP_MS, null, { signal, ref: false });
    throw new Error('a client is stuck');
  }

  async #runPhases(ms: number) {
    const stage = this.#stage;
    await this.#carry(ms);
    const checked = await finalCheck(stage, this.#load);
    // That check has ended the clients and the servers.
    for (const name of BOTH) {
      // The buffers of a store check would count for whatever is being measured.
      stage.pair.serverSettings[name].push('store.checkInterval=0');
      stage.start(name);
    }
    const roles = await stage.pair.waitUntilProtected();
    const onProgress = (): void => void (this.#progressAt = performance.now());
    return { ...checked, growths: await measureLastingState(stage, roles, LASTING_COUNT, onProgress) };
  }

  async #carry(ms: number): Promise<void> {
    const [{ pair }, periodMs] = [this.#stage, ms / PERIODS];
    let { active, passive } = await pair.waitUntilProtected(RECOVERY_MS);
    await this.#load.flowing;
    const startedAt = performance.now();
    const nextFailover = (): number => ms / 2 + this.#failovers * Math.min(FAILOVER_MS, periodMs);
    let startWitness: (() => Promise<void>) | null = null;
    for (let at = 0; at < ms || nextFailover() < ms; at = performance.now() - startedAt) {
      if (at >= periodMs && this.#failovers === 0) startWitness ??= await this.#stage.killWitness();
      if (at >= nextFailover()) {
        if (this.#failovers === 0) await this.#protectAgain(active, startWitness);
        await this.#failOver(active, passive);
        [active, passive] = [passive, active];
      }
      await Promise.all([this.#visitors.visit(active), this.#load.wakeSleeper()]);
      await pause(Math.min(STEP_MS, periodMs / 2));
      const sample = {
        period: 1 + Math.floor(at / periodMs),
        active: this.#useOf(active),
        passive: this.#useOf(passive),
      };
      this.#samples.push(sample);
      this.#progressAt = performance.now();
      console.log(`${(at / 60_000).toFixed(1)} min: ${JSON.stringify(sample)}`);
      const states = pair.server(active).states();
      if (states.slice(states.indexOf('ACTIVE')).length > 1)
        throw new Error(`the ${active} left ACTIVE without a fault: ${states.join(', ')}`);
    }
  }

  async #protectAgain(active: ServerName, startWitness: (() => Promise<void>) | null): Promise<void> {
    const { pair } = this.#stage;
    await startWitness?.();
    const hasLock = async (): Promise<true | null> =>
      (await pair.status(active))?.lock.isHeld === true || null;
    await pair.until('the active server has the lock again', hasLock, RECOVERY_MS);
  }

  async #failOver(active: ServerName, passive: ServerName): Promise<void> {
    this.#stage.signal(active, 'SIGKILL');
    await this.#stage.pair.waitForState(passive, 'STANDALONE');
    await this.#stage.recover(RECOVERY_MS);
    this.#failovers += 1;
  }

  #useOf(name: ServerName): Use {
    const { pair } = this.#stage;
    const { pid } = pair.server(name);
    return {
      // Without the pages of the store's file, which the kernel frees as it needs.
      'memory MiB': Math.round(memoryMiB(pid, 'RssAnon')),
      'open files': readdirSync(`/proc/${pid}/fd`).length,
      'disk MiB': parseInt(spawnSync('du', ['-sm', pair.storePath(name)], { encoding: 'utf8' }).stdout, 10),
    };
  }
}
