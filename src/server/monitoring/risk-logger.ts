/**
 * Logs when a risk for the pair starts, and when it is permanently over. A risk that comes and goes is logged once.
 * core/verdict determines the risks.
 */
import { riskText, type Risk, type ServerVerdict } from '../../core/verdict/index.ts';
import type { Cancel, Clock, Log } from '../../base/index.ts';

/** Two checks and a margin. */
const STEADY_MS = 12_000;

type Reported = { readonly risk: Risk; recoveryTimer: Cancel | null };

export class RiskLogger {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #reported = new Map<string, Reported>();
  #current: ServerVerdict | null = null;

  constructor({ clock, log }: Readonly<{ clock: Clock; log: Log }>) {
    this.#clock = clock;
    this.#log = log;
  }

  update(verdict: ServerVerdict): void {
    this.#current = verdict;
    const currentKeys = new Set(verdict.risks.map(keyOf));
    for (const risk of verdict.risks) this.#logStart(risk);
    for (const [key, reported] of this.#reported)
      if (!currentKeys.has(key))
        reported.recoveryTimer ??= this.#clock.after(STEADY_MS, () => this.#logEnd(key, reported.risk));
  }

  #logStart(risk: Risk): void {
    const reported = this.#reported.get(keyOf(risk));
    if (reported !== undefined) {
      reported.recoveryTimer?.();
      reported.recoveryTimer = null;
      return;
    }
    this.#reported.set(keyOf(risk), { risk, recoveryTimer: null });
    const { server, need, why, remedy } = risk;
    this.#log.write({
      level: 'warn',
      code: 'LS_PAIR_AT_RISK',
      text: `At risk: ${riskText(risk)}`,
      fields: { server, need, why, remedy },
    });
  }

  /** Logs nothing if a server has failed by now, because other lines report that. */
  #logEnd(key: string, { server, need, why }: Risk): void {
    this.#reported.delete(key);
    if (this.#current?.word !== 'protected' && this.#current?.word !== 'atRisk') return;
    this.#log.write({
      level: 'info',
      text: `No longer at risk because of ${server}. Resolved: ${why}`,
      fields: { server, need },
    });
  }
}

const keyOf = ({ server, need }: Risk): string => `${server} ${need}`;
