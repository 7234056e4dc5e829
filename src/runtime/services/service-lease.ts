/**
 * The services that this server has because of its role. It renews their lease by regular requests to the
 * other server.
 * Source: core/services/lease.ts.
 */
import {
  NO_SERVICES,
  REST_MORE_MS,
  RoleLease,
  type Answer,
  type Question,
  type Role,
} from '../../core/services/index.ts';
import type { PeerQuestions } from '../../ports/index.ts';

const SUBJECT = 'services';
/** Number of requests during one lease. */
const QUESTIONS = 12;

export type RoleServicesParts = Readonly<{
  services: readonly string[];
  leaseMs: number;
  questions: PeerQuestions;
  /** The clock of the programs. */
  now: () => number;
  role: () => Role;
  /** Services that have a program here; null if that is not known yet. */
  running: () => readonly string[] | null;
  changed: () => void;
}>;

export class RoleServices {
  readonly #parts: RoleServicesParts;
  readonly #lease: RoleLease;
  readonly #began: number;
  #askedAt = -Infinity;
  #isAsking = false;

  /** Must be created before the pair starts. */
  constructor(parts: RoleServicesParts) {
    this.#parts = parts;
    this.#began = parts.now();
    this.#lease = new RoleLease(parts.leaseMs, this.#began);
    parts.questions.answer(SUBJECT, (question) => Promise.resolve(this.#answer(question as Question))); // Sent by the other server.
  }

  get token(): number | null {
    return this.#lease.token;
  }

  get until(): number {
    return this.#lease.until;
  }

  waitsUntil(service: string): number | null {
    return this.#lease.waitsUntil(service, this.#parts.now());
  }

  /** Call it at each step of the pair, and often in between. */
  see(): void {
    this.#lease.see(this.#parts.role(), this.#parts.now());
    void this.#ask();
  }

  #answer(question: Question): Answer {
    const { services, leaseMs, running, now, changed } = this.#parts;
    const at = now();
    // An earlier process of this server may have left programs running. Its warden ends them within a lease.
    const isUnsure = at - this.#began < leaseMs + REST_MORE_MS;
    const answer = this.#lease.answer(question, running() ?? (isUnsure ? services : []), at);
    changed();
    return answer;
  }

  async #ask(): Promise<void> {
    const { services, leaseMs, questions, now, changed } = this.#parts;
    const at = now();
    const { token } = this.#lease;
    const isDue = !this.#isAsking && at - this.#askedAt >= leaseMs / QUESTIONS;
    if (token === null || services.length === 0 || !isDue) return;
    this.#askedAt = at;
    this.#isAsking = true;
    const answer = await questions.ask(SUBJECT, { token }, leaseMs / 3);
    this.#isAsking = false;
    const asked = { token, at };
    if (answer.kind === 'answered')
      this.#lease.answered(answer.value as Answer, asked, now()); // Made by the other server.
    else if (answer.kind === 'unknown') this.#lease.answered(NO_SERVICES, asked, now());
    else return;
    changed();
  }
}
