/**
 * Builds the hello and the state report that this server sends to the other one. Source: PROTOCOL.md §2 Formats,
 * §4.
 */
import type { Clock, Log, ServerName, StateName } from '../../base/index.ts';
import {
  followingOf,
  contextOf,
  servingOf,
  stallOf,
  stateOf,
  whyIncompatible,
  type Formats,
  type Hello,
  type Incarnation,
  type KnownAddress,
  type PairSnapshot,
  type StateReport,
} from '../../core/pair/index.ts';
import type { Replica } from '../replication/replica.ts';
import type { Arbitration } from './arbitration.ts';

export type HelloBuilderDeps = Readonly<{
  me: ServerName;
  incarnation: Incarnation;
  /** The release of this program, and the formats that it knows. */
  program: string;
  formats: Formats;
  /** Subjects of requests that this server answers. */
  answers: () => readonly string[];
  /** The address under which clients know the peer. */
  peerAddress: KnownAddress;
  clock: Clock;
  log: Log;
  arbitration: Arbitration;
  replica: Replica;
  snapshot: () => PairSnapshot;
}>;

export class HelloBuilder {
  readonly #deps: HelloBuilderDeps;
  #previous: StateName = 'STOPPED';
  #since: number;
  /** Why the last peer can have no session with this server; null if it can. */
  #incompatibility: string | null = null;

  constructor(deps: HelloBuilderDeps) {
    this.#deps = deps;
    this.#since = deps.clock.wall();
  }

  /** Time of the last change of state (wall clock), for display. */
  get since(): number {
    return this.#since;
  }

  /** Notes a change of state. */
  changed(previous: StateName): void {
    this.#previous = previous;
    this.#since = this.#deps.clock.wall();
  }

  async hello(): Promise<Hello> {
    const { me, incarnation, program, formats, answers, peerAddress, arbitration, replica, snapshot } =
      this.#deps;
    const share = await arbitration.refreshShareView();
    const { badTailAfter } = replica.store.journal;
    return {
      protocol: 1,
      server: me,
      incarnation,
      store: replica.view(),
      share,
      wasPassive: contextOf(snapshot()).wasPassive,
      following: followingOf(snapshot()),
      report: this.report(),
      release: { program, knows: formats, uses: replica.store.uses },
      answers: answers(),
      yourAddress: peerAddress,
      ...(arbitration.isLetIn ? { isLetIn: true } : {}),
      ...(badTailAfter === null ? {} : { badTailAfter }),
    };
  }

  report(): StateReport {
    const snapshot = this.#deps.snapshot();
    const { hold, why } = contextOf(snapshot);
    return {
      previous: this.#previous,
      present: stateOf(snapshot),
      serving: servingOf(snapshot),
      stamp: this.#deps.replica.view().stamp,
      lockHeld: hold !== null,
      why: this.#incompatibility ?? why,
      ...stallOf(snapshot),
    };
  }

  /** Reports two releases that can't have a session (rule Formats). Returns true if the reason is new. */
  onHello({ mine, theirs }: Readonly<{ mine: Hello; theirs: Hello }>): boolean {
    const why = whyIncompatible(mine, theirs);
    const isNew = why !== null && why !== this.#incompatibility;
    this.#incompatibility = why;
    if (isNew) this.#deps.log.write({ level: 'warn', code: 'LS_PAIR_RELEASES', text: why });
    return isNew;
  }
}
