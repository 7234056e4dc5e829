/** Warns of addresses and selectors that are accepted, but may not do what was meant. Each is logged once an hour. */
import { describeClient, type ClientIdentity } from '../../access/index.ts';
import type { ConnectionContext } from '../connection-context.ts';
import { jmsErrors } from './errors.ts';

/** A client can make up names without end, so an hour has only this many warnings. Then all may come again. */
const [WARNINGS_MAX, PERIOD_MS] = [100, 3_600_000] as const;

export class LiteralWarnings {
  readonly #context: Pick<ConnectionContext, 'clock' | 'log'>;
  readonly #logged = new Set<string>();
  #since = -Infinity;

  constructor(context: Pick<ConnectionContext, 'clock' | 'log'>) {
    this.#context = context;
  }

  warn({ user, clientId }: ClientIdentity, what: string, why: string): void {
    const { clock, log } = this.#context;
    if (clock.now() - this.#since >= PERIOD_MS) {
      this.#since = clock.now();
      this.#logged.clear();
    }
    const text = jmsErrors.LS_AMQP_LITERAL(what, why);
    if (this.#logged.size >= WARNINGS_MAX || this.#logged.has(text)) return;
    this.#logged.add(text);
    log.write({
      level: 'warn',
      code: 'LS_AMQP_LITERAL',
      text: `A client (${describeClient(user, clientId)}) ${text}`,
    });
  }
}
