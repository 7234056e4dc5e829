/**
 * The operator of a run that begins with one server of the last release. During the random faults, it may upgrade that
 * server, hold the step to the current format, end the hold, or go back. Source: PROTOCOL.md §2 Formats.
 */
import { otherServer, SERVERS, type ServerName } from '../../../base/index.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import { CURRENT_RELEASE, PREVIOUS_RELEASE, type SimRelease } from '../pair/sim-release.ts';
import type { SimRandom } from '../time/sim-random.ts';

const COURSES = [
  'staysMixed',
  'upgrades',
  'upgrades',
  'holds',
  'endsHold',
  'commandsStep',
  'goesBack',
] as const;
/** The step takes a write on each server and two heartbeats. */
const STEP_MS = 20;
const KILL_PART = 0.5;
const RETRY_MS = 1_000;

export type UpgradePlan = Readonly<{
  older: ServerName;
  course: (typeof COURSES)[number];
  random: SimRandom;
}>;

export const drawUpgrade = (older: ServerName, random: SimRandom): UpgradePlan => ({
  older,
  course: random.oneOf(COURSES),
  random,
});

export class SimUpgrade {
  /** `allowed`: the pair must take the step by itself. `commanded`: it may have taken it. */
  step: 'forbidden' | 'allowed' | 'commanded' = 'forbidden';
  readonly #pair: SimPair;
  readonly #plan: UpgradePlan;
  readonly #report: (text: string) => void;
  #isStopped = false;
  #killsAtStep: boolean;

  constructor(pair: SimPair, plan: UpgradePlan, report: (text: string) => void) {
    this.#pair = pair;
    this.#plan = plan;
    this.#report = report;
    this.#killsAtStep = plan.random.chance(KILL_PART);
  }

  /** Does its work within this time. */
  start(ms: number): void {
    const { older, course, random } = this.#plan;
    this.#report(`the ${older} has the last release; the operator's plan: ${course}`);
    if (course === 'staysMixed') return;
    const holder = this.#pair.machines[course === 'goesBack' ? otherServer(older) : random.oneOf(SERVERS)];
    this.#after((random.unit() * ms) / 2, () => {
      if (course === 'upgrades') this.step = 'allowed';
      else holder.holdUpgrade(true);
      this.#install(CURRENT_RELEASE, 'upgrades');
      this.#after((random.unit() * ms) / 2, () => {
        if (course === 'goesBack') this.#install(PREVIOUS_RELEASE, 'downgrades');
        if (course === 'commandsStep') this.#command();
        if (course !== 'endsHold') return;
        this.#report('an operator ends the hold');
        this.step = 'allowed';
        holder.holdUpgrade(false);
        this.onTransition();
      });
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Call this after each step of a state machine. Once in a run, it may kill a server in the middle of the step. */
  onTransition(): void {
    const { active } = this.#pair;
    if (!this.#killsAtStep || this.step === 'forbidden' || active?.pair.upgradePeer?.role !== 'standby')
      return;
    const { random } = this.#plan;
    this.#killsAtStep = false;
    this.#after(random.unit() * STEP_MS, () =>
      this.#restart(random.oneOf(SERVERS), 'killed during the step'),
    );
  }

  #command(): void {
    const formats = this.#pair.active?.replication.formats;
    if (formats?.isCurrent === true) return;
    if (formats !== undefined && this.#pair.active?.pair.upgradePeer?.role === 'standby') {
      this.#report('an operator commands the step');
      this.step = 'commanded';
      void formats.takeStep();
      this.onTransition();
    }
    this.#after(RETRY_MS, () => this.#command());
  }

  #install(release: SimRelease, verb: string): void {
    const { older } = this.#plan;
    this.#report(`an operator ${verb} the ${older}`);
    this.#pair.machines[older].install(release);
    this.#restart(older, 'restarted');
  }

  #restart(name: ServerName, what: string): void {
    const machine = this.#pair.machines[name];
    if (!machine.isRunning) return;
    this.#report(`the ${name} is ${what}`);
    machine.crash();
    machine.start();
  }

  #after(ms: number, action: () => void): void {
    this.#pair.clock.after(ms, () => (this.#isStopped ? undefined : action()));
  }
}
