/**
 * Schedules the checks of this machine: at the start and once a day, and the expiry of certificates every hour. Reports
 * each finding once. Writes nothing to the share. Other checks that run all the time have their own reports.
 */
import type { Cancel, Clock, Log } from '../../base/index.ts';
import { certificateFinding, daysLeft, type CertificateExpiry } from '../../core/doctor/index.ts';
import type { EventPayload, PairEvent } from '../../core/events/index.ts';
import type { CheckGuard } from '../../runtime/monitor/index.ts';
import type { Finding } from '../../reports/index.ts';

export type ScheduledChecksDeps = Readonly<{
  /** Runs the quick checks of this machine. */
  check: () => Promise<readonly Finding[]>;
  certificates: () => readonly CertificateExpiry[];
  /** Returns earlier events of this server, including those before its start. */
  storedEvents: () => Promise<readonly PairEvent[]>;
  emit: (event: EventPayload) => void;
  guard: Pick<CheckGuard, 'run'>;
  clock: Clock;
  log: Log;
}>;

/** Delays the first round, because finding the other server is more urgent. */
const FIRST_MS = 10_000;
const HOUR_MS = 3_600_000;
const HOURS = 24;
/** Checks that have their own log lines and events. */
const REPORTED_ELSEWHERE: readonly string[] = ['files', 'certificates'];
/** Days before the expiry on which a certificate is reported; 0 is the expiry itself. */
const STAGES = [0, 3, 14, 30] as const;

export class ScheduledChecks {
  readonly #deps: ScheduledChecksDeps;
  readonly #reported = new Set<string>();
  #timer: Cancel;
  #isStopped = false;

  constructor(deps: ScheduledChecksDeps) {
    this.#deps = deps;
    this.#timer = deps.clock.after(FIRST_MS, () => void this.#start());
  }

  close(): void {
    this.#isStopped = true;
    this.#timer();
  }

  async #start(): Promise<void> {
    for (const event of await this.#deps.storedEvents())
      if (event.type === 'certificate') this.#reported.add(expiryKey(event.fields, event.fields.days));
    await this.#run(0);
  }

  async #run(hour: number): Promise<void> {
    const { check, certificates, guard, clock } = this.#deps;
    if (hour % HOURS === 0)
      await guard.run('machine', async () => {
        for (const finding of await check()) this.#reportFinding(finding);
      });
    if (this.#isStopped) return;
    void guard.run('expiry of certificates', () => {
      for (const expiry of certificates()) this.#ends(expiry);
    });
    this.#timer = clock.after(HOUR_MS, () => void this.#run(hour + 1));
  }

  #reportFinding({ check, gravity, text, remedy }: Finding): void {
    if (
      this.#isStopped ||
      gravity === 'fine' ||
      REPORTED_ELSEWHERE.includes(check) ||
      this.#reported.has(text)
    )
      return;
    this.#reported.add(text);
    this.#deps.emit({ type: 'doctor', fields: { about: check, gravity, text, todo: remedy } });
    this.#writeLog(gravity, `${text} ${remedy}`);
  }

  #ends(expiry: CertificateExpiry): void {
    const now = this.#deps.clock.wall();
    const days = daysLeft(expiry.until, now);
    const fields = {
      name: expiry.name,
      file: expiry.file,
      ends: new Date(expiry.until).toISOString().slice(0, 10),
      days,
    };
    const key = expiryKey(fields, days);
    if (stageOf(days) === null || this.#reported.has(key)) return;
    this.#reported.add(key);
    this.#deps.emit({ type: 'certificate', fields });
    const { gravity, text, remedy } = certificateFinding(expiry, now);
    this.#writeLog(gravity, `${text} ${remedy}`);
  }

  #writeLog(gravity: Finding['gravity'], text: string): void {
    this.#deps.log.write({ level: gravity === 'repair' ? 'warn' : 'info', code: 'LS_DOCTOR_FOUND', text });
  }
}

const stageOf = (days: number): number | null => STAGES.find((stage) => days <= stage) ?? null;

const expiryKey = ({ file, ends }: Readonly<{ file: string; ends: string }>, days: number): string =>
  `${file} ${ends} ${stageOf(days)}`;
