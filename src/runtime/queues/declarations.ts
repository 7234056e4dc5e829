/**
 * Declares the queues of the profile while this server is active. Clients wait meanwhile, so that no acknowledged
 * message misses a queue. Earlier releases do not know such queues. So in an older pair, the first one is declared
 * when the other server is connected and knows them; from then on, an earlier release can't join this pair. Until
 * then, clients are served and nothing is collected. Source: PROTOCOL.md §2 Formats.
 */
import type { Cancel, Clock, Log } from '../../base/index.ts';
import {
  isDeadLetters,
  isSameQueue,
  type Broker,
  type DeclaredQueue,
  type Op,
} from '../../core/broker/index.ts';
import type { Companion } from '../connections/index.ts';

const AGAIN_MS = 100;
/** Clients wait at most this long for the other server to record the format. */
const WAIT_MS_MAX = 10_000;

export type DeclarationsParts = Readonly<{
  queues: readonly DeclaredQueue[];
  broker: Pick<Broker, 'queues'>;
  clock: Clock;
  log: Log;
  /** As in `FormatsInUse`, for the formats of queues. */
  whyNotRaise: () => string | null;
  raise: () => Promise<string | null>;
  propose: (op: Op, done: (() => void) | null) => void;
  /** Clients need not wait any more, although nothing was committed. */
  released: () => void;
  /** All queues are declared. Called each time this server has become active. */
  declared: () => void;
}>;

export class Declarations implements Companion {
  readonly #parts: DeclarationsParts;
  /** Changes when this server stops being active. */
  #term = 0;
  #cancel: Cancel = () => undefined;
  /** The queues that are new or have changed. */
  #missing: readonly DeclaredQueue[] = [];
  #whyNot: string | null = null;
  /** `late`: the other server has not recorded the format in time. */
  #stage: 'idle' | 'declaring' | 'late' = 'idle';

  constructor(parts: DeclarationsParts) {
    this.#parts = parts;
  }

  /** Why the queues are not declared yet; null if they are, or if this server is not active. */
  get whyNot(): string | null {
    return this.#whyNot;
  }

  isHoldingBack(): boolean {
    if (this.#missing.length === 0 || this.#stage === 'late') return false;
    return this.#stage === 'declaring' || this.#parts.whyNotRaise() === null;
  }

  begin(): void {
    const { queues, broker } = this.#parts;
    this.#missing = queues.filter((queue) => {
      const present = broker.queues.get(queue.name);
      return present === null || !isSameQueue(present, queue);
    });
    this.#stage = 'declaring';
  }

  claimed(): void {
    if (this.#missing.length === 0) this.#parts.declared();
    else void this.#declare(this.#term);
  }

  end(): void {
    this.#term += 1;
    this.#missing = [];
    this.#whyNot = null;
    this.#cancel();
  }

  get #names(): string {
    return this.#missing.flatMap(({ name }) => (isDeadLetters(name) ? [] : name)).join(', ');
  }

  async #declare(term: number): Promise<void> {
    const { clock, log, raise, propose, declared } = this.#parts;
    this.#stage = 'declaring';
    this.#cancel = clock.after(WAIT_MS_MAX, () =>
      this.#serveWithout(
        'late',
        'the other server has not recorded the new format of its store. Check its log',
      ),
    );
    const whyNot = await raise();
    if (term !== this.#term) return;
    this.#cancel();
    if (whyNot !== null) {
      this.#cancel = clock.after(AGAIN_MS, () => void this.#declare(term));
      return this.#serveWithout('idle', whyNot);
    }
    this.#stage = 'declaring';
    for (const queue of this.#missing) propose({ type: 'declareQueue', ...queue }, null);
    propose({ type: 'barrier' }, () => {
      if (term !== this.#term) return;
      if (this.#whyNot !== null)
        log.say({ level: 'info', text: `Messages are now collected for ${this.#names}` });
      this.#whyNot = null;
      this.#missing = [];
      declared();
    });
  }

  #serveWithout(stage: 'idle' | 'late', whyNot: string): void {
    const { log, released } = this.#parts;
    if (this.#whyNot !== whyNot) {
      const text = `Messages are not collected yet for ${this.#names}: ${whyNot}`;
      log.say({ level: 'warn', code: 'LS_QUEUES_WAIT', text });
    }
    this.#whyNot = whyNot;
    this.#stage = stage;
    released();
  }
}
