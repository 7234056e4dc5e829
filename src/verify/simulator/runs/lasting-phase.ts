/**
 * The last faults of a run: one begins in a whole pair and lasts, while a publisher measures how long it waits. If
 * the verdict is PROTECTED after its stated delay, one server is killed, and stays down until the other one has
 * served every message. The checkers judge what is measured here.
 */
import { otherServer, required, SERVERS, type ServerName } from '../../../base/index.ts';
import { verdictDelayMs } from '../../../core/pair/index.ts';
import { pairVerdict } from '../../../core/verdict/index.ts';
import type { LastingSample } from '../checkers/checker.ts';
import { firstUndelivered } from '../checkers/nothing-lost.ts';
import type { SimPublisher } from '../clients/publisher.ts';
import type { SentMessage } from '../clients/traffic.ts';
import type { FaultAction, FaultWorld } from '../faults/fault.ts';
import { lastingFault, type LastingFault } from '../faults/lasting.ts';
import { LEASE_MS_MAX } from '../faults/machine.ts';
import { outOfReach } from '../faults/network.ts';
import { CommitWatch } from './commit-watch.ts';
import type { RunClients } from './run-clients.ts';
import type { LastingPlan } from './run-plan.ts';

const SAMPLE_MS = 100;
/** A pair that has been whole for this long no longer reacts to the random faults. */
const SETTLED_MS = 5_000;
/** Minimum time between two messages of the measuring publisher. */
const PROBE_MS = 400;
/** Fraction of the faults of replication during which one server also can't reach the gateway or the share. */
const OUT_OF_REACH_PART = 0.2;

type LastingDeps = LastingPlan &
  Readonly<{
    world: FaultWorld;
    clients: RunClients;
    /** Lets time pass. Returns false once a guarantee is broken. */
    run: (ms: number) => Promise<boolean>;
    onSample: (sample: LastingSample) => void;
    report: (text: string) => void;
  }>;

export class LastingPhase {
  /** What this run has exercised. */
  readonly counts: Record<string, number> = {};
  readonly commits: CommitWatch;
  readonly #deps: LastingDeps;
  readonly #fault: LastingFault;
  readonly #publisher: SimPublisher;
  readonly #ends: (() => void)[] = [];
  #probe: Readonly<{ message: SentMessage; at: number }> | null = null;
  #wholeSince = Infinity;
  #limit: LastingSample['limit'] = null;

  constructor(deps: LastingDeps) {
    this.#deps = deps;
    this.#fault = lastingFault(deps.name);
    this.#publisher = deps.clients.createPatientPublisher(deps.random);
    this.commits = new CommitWatch(deps.world.pair);
  }

  /** Returns true once the pair is ready for the fault. Call it after every event until then. */
  isSettled(): boolean {
    const { active, witness, clock } = this.#deps.world.pair;
    const isWhole = active !== null && active.pair.context.hold !== null && witness?.hasForgotten !== true;
    this.#wholeSince = isWhole ? Math.min(this.#wholeSince, clock.now()) : Infinity;
    if (active === null || clock.now() - this.#wholeSince < SETTLED_MS) return false;
    // A cable that was loose or a disk that was slow counts for a while, and can still change the roles.
    const { health, peerLacks } = active.pair;
    const isSlow = [...health.lacks, ...(peerLacks ?? [])].some(({ need }) => need === 'speed');
    return !isSlow && health.at('cable')?.isMet !== false;
  }

  async run(): Promise<void> {
    const { world, random, report } = this.#deps;
    const { clock, timing, active } = world.pair;
    this.#publisher.connect();
    this.#begin(required(active, 'the active server').me);
    const killFrom = clock.now() + verdictDelayMs(timing) + random.oneOf([0, 1, 3]) * timing.ackTimeout;
    const end = killFrom + timing.ackTimeout;
    // A wait that has begun is followed to its end.
    const isOver = (): boolean => (this.#limit === null ? clock.now() : (this.#probe?.at ?? 0)) > end;
    const mayKill = (): boolean => this.#fault.recurs !== true && clock.now() >= killFrom;
    let isKept = true;
    while (isKept && !isOver() && !(mayKill() && this.#isProtected())) isKept = await this.#sample(null);
    if (isKept && mayKill()) {
      if (this.#isProtected()) await this.#kill(random.oneOf(SERVERS));
      else this.counts['not PROTECTED'] = 1;
    }
    this.#publisher.stop();
    if (isKept) report('the lasting fault ends');
    for (const endFault of this.#ends) endFault();
  }

  #begin(active: ServerName): void {
    const { name, random } = this.#deps;
    const { inject, effect, isOfStandby } = this.#fault;
    this.#inject(name, inject, isOfStandby === true ? otherServer(active) : random.oneOf(SERVERS));
    if (effect !== 'blocks') this.#limit = effect === 'slows' ? 'ackDelayMax' : 'ackTimeout';
    if ((effect === 'stalls' || effect === 'slows') && random.chance(OUT_OF_REACH_PART)) {
      const server = random.oneOf(SERVERS);
      this.#inject('outOfReach', outOfReach, server);
      // Rule Shrink does not allow this server to continue alone.
      if (server === active) this.#limit = null;
    }
    this.counts['runs'] = 1;
    if (this.#limit !== null) this.counts[`progress within ${this.#limit}`] = 1;
    if (this.#isOnlySlow) this.counts['slow but not dead'] = 1;
  }

  #inject(name: string, inject: FaultAction, server: ServerName): void {
    const { world, random, report } = this.#deps;
    const { pair } = world;
    report(`lasting fault: ${name} (${server})`);
    const later = (end: () => void): void => void this.#ends.push(end);
    inject({ world, pair, random, server, machine: pair.machines[server], later });
  }

  get #isOnlySlow(): boolean {
    return this.#fault.isOnlySlow === true && this.#limit !== null;
  }

  /** The verdict of `lockstep status`. While heartbeats are prompt, that of each server alone counts too. */
  #isProtected(): boolean {
    const { world } = this.#deps;
    const [primary = null, secondary = null] = SERVERS.map((name) => {
      const { server, isFrozen } = world.pair.machines[name];
      return isFrozen ? null : server?.pair.status();
    });
    const views = [{ primary, secondary }];
    if (this.#fault.effect === 'spares')
      views.push({ primary, secondary: null }, { primary: null, secondary });
    return views.some((view) => pairVerdict(view).word === 'PROTECTED');
  }

  async #kill(server: ServerName): Promise<void> {
    const { world, random, clients, report } = this.#deps;
    const { clock, machines, active } = world.pair;
    const isPowerCut = random.chance(0.5);
    report(`the verdict is PROTECTED, and the ${server} ${isPowerCut ? 'loses power' : 'is killed'}`);
    this.counts[`${active?.me === server ? 'active server' : 'standby'} killed while PROTECTED`] = 1;
    if (isPowerCut) machines[server].powerLoss(random.unit() * LEASE_MS_MAX);
    else machines[server].crash();
    this.#limit = null;
    const at = clock.now();
    const message = this.#publisher.publishOne();
    const sample = (missing: string): Promise<boolean> =>
      this.#sample({ server, agoMs: clock.now() - at, missing });
    while (!message.isAcknowledged) if (!(await sample('no message is acknowledged'))) return;
    // The consumers would give up on a server with a very slow disk before it has accepted them.
    machines[otherServer(server)].disk.slow(1);
    let missing = firstUndelivered(clients.traffic, at);
    while (missing !== null && (await sample(missing))) missing = firstUndelivered(clients.traffic, at);
  }

  async #sample(killed: LastingSample['killed']): Promise<boolean> {
    const { world, run, onSample } = this.#deps;
    const { clock } = world.pair;
    if (
      this.#probe === null ||
      (this.#probe.message.isAcknowledged && clock.now() - this.#probe.at >= PROBE_MS)
    )
      this.#probe = { message: this.#publisher.publishOne(), at: clock.now() };
    if (!(await run(SAMPLE_MS))) return false;
    onSample({
      ...this.commits.sample(),
      publisherWaitMs: this.#probe.message.isAcknowledged ? 0 : clock.now() - this.#probe.at,
      limit: this.#limit,
      isOnlySlow: this.#isOnlySlow,
      isProtected: () => this.#isProtected(),
      killed,
    });
    return true;
  }
}
