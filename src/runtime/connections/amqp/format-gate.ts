/**
 * The gate that keeps AMQP clients out until both stores have the format for their messages. A pair with an AMQP
 * listener takes that format as soon as both servers know it. Source: PROTOCOL.md §2 Formats.
 */
import type { Cancel, Clock, Log } from '../../../base/index.ts';
import { amqpConnectionErrors } from './errors.ts';

const RETRY_MS = 100;
/** Clients wait at most this long for the other server to record the format. */
const WAIT_MS_MAX = 10_000;

/** As in `FormatsInUse`, for the formats of AMQP. */
export type AmqpFormats = Readonly<{ isInUse: () => boolean; raise: () => Promise<string | null> }>;

export type FormatGateDeps = Readonly<{
  formats: AmqpFormats;
  clock: Clock;
  log: Log;
  /** `isOpen` or `whyNot` has changed. */
  onChange: () => void;
}>;

export class FormatGate {
  readonly #deps: FormatGateDeps;
  #isOpen = false;
  #whyNot: string | null = null;
  /** Changes when this server stops being active. */
  #term = 0;
  #cancel: Cancel = () => undefined;

  constructor(deps: FormatGateDeps) {
    this.#deps = deps;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Why clients are turned away. If it is null and the gate is not open, they wait for a moment. */
  get whyNot(): string | null {
    return this.#whyNot;
  }

  /** Called when this server's claim is committed. */
  claimed(): void {
    if (this.#deps.formats.isInUse()) this.#open();
    else void this.#raise(this.#term);
  }

  end(): void {
    this.#term += 1;
    this.#isOpen = false;
    this.#whyNot = null;
    this.#cancel();
  }

  async #raise(term: number): Promise<void> {
    const { clock, formats } = this.#deps;
    this.#cancel = clock.after(WAIT_MS_MAX, () =>
      this.#refuse('the other server has not recorded the new format of its store. Check its log'),
    );
    const whyNot = await formats.raise();
    if (term !== this.#term) return;
    this.#cancel();
    if (whyNot === null) return this.#open();
    this.#cancel = clock.after(RETRY_MS, () => void this.#raise(term));
    this.#refuse(whyNot);
  }

  #open(): void {
    const { log, onChange } = this.#deps;
    if (this.#whyNot !== null) log.write({ level: 'info', text: 'AMQP clients are now served' });
    this.#whyNot = null;
    this.#isOpen = true;
    onChange();
  }

  #refuse(whyNot: string): void {
    if (this.#whyNot === whyNot) return;
    this.#whyNot = whyNot;
    this.#deps.log.write({
      level: 'warn',
      code: 'LS_AMQP_WAITS',
      text: amqpConnectionErrors.LS_AMQP_WAITS(whyNot),
    });
    this.#deps.onChange();
  }
}
