/**
 * Schedules the checks of this machine: at the start and once a day, and the expiry of certificates every hour. Reports
 * each finding once. Writes nothing to the share. Other checks that run all the time have their own reports.
 */
import type { Cancel, Clock, Log } from '../../base/index.ts';
import {
  certificateFinding,
  daysLeft,
  type CertificateEnd,
  type Check,
  type Finding,
} from '../../core/doctor/index.ts';
import type { Happening, PairEvent } from '../../core/events/index.ts';

export type RoundsParts = Readonly<{
  /** Runs the quick checks of this machine. */
  look: () => Promise<readonly Finding[]>;
  certificates: () => readonly CertificateEnd[];
  /** Returns earlier events of this server, including those before its start. */
  kept: () => Promise<readonly PairEvent[]>;
  tell: (happening: Happening) => void;
  clock: Clock;
  log: Log;
}>;

/** Delays the first round, because finding the other server is more urgent. */
const FIRST_MS = 10_000;
const HOUR_MS = 3_600_000;
const HOURS = 24;
/** Checks that have their own log lines and events. */
const TOLD_ELSEWHERE: readonly Check[] = ['files', 'certificates'];
/** Days before the expiry on which a certificate is reported; 0 is the expiry itself. */
const STAGES = [0, 3, 14, 30] as const;

export class Rounds {
  readonly #parts: RoundsParts;
  readonly #told = new Set<string>();
  #timer: Cancel;
  #isOver = false;

  constructor(parts: RoundsParts) {
    this.#parts = parts;
    this.#timer = parts.clock.after(FIRST_MS, () => void this.#begin());
  }

  close(): void {
    this.#isOver = true;
    this.#timer();
  }

  async #begin(): Promise<void> {
    for (const event of await this.#parts.kept())
      if (event.type === 'certificate') this.#told.add(endKey(event.fields, event.fields.days));
    await this.#round(0);
  }

  async #round(hour: number): Promise<void> {
    if (hour % HOURS === 0) for (const finding of await this.#parts.look()) this.#found(finding);
    if (this.#isOver) return;
    for (const end of this.#parts.certificates()) this.#ends(end);
    this.#timer = this.#parts.clock.after(HOUR_MS, () => void this.#round(hour + 1));
  }

  #found({ check, gravity, text, remedy }: Finding): void {
    if (this.#isOver || gravity === 'fine' || TOLD_ELSEWHERE.includes(check) || this.#told.has(text)) return;
    this.#told.add(text);
    this.#parts.tell({ type: 'doctor', fields: { about: check, gravity, text, todo: remedy } });
    this.#say(gravity, `${text} ${remedy}`);
  }

  #ends(end: CertificateEnd): void {
    const now = this.#parts.clock.wall();
    const days = daysLeft(end.until, now);
    const fields = {
      name: end.name,
      file: end.file,
      ends: new Date(end.until).toISOString().slice(0, 10),
      days,
    };
    const key = endKey(fields, days);
    if (stageOf(days) === null || this.#told.has(key)) return;
    this.#told.add(key);
    this.#parts.tell({ type: 'certificate', fields });
    const { gravity, text, remedy } = certificateFinding(end, now);
    this.#say(gravity, `${text} ${remedy}`);
  }

  #say(gravity: Finding['gravity'], text: string): void {
    this.#parts.log.say({ level: gravity === 'repair' ? 'warn' : 'info', code: 'LS_DOCTOR_FOUND', text });
  }
}

const stageOf = (days: number): number | null => STAGES.find((stage) => days <= stage) ?? null;

const endKey = ({ file, ends }: Readonly<{ file: string; ends: string }>, days: number): string =>
  `${file} ${ends} ${stageOf(days)}`;
