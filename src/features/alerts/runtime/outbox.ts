/**
 * The pending alerts of one trigger for one delivery method. It sends one at a time, those about the pair first and the
 * others in order. An alert that fails is retried until it is sent or refused. Too many are combined.
 */
import type { Cancel, Clock } from '../../../base/index.ts';
import {
  alertBackoffMs,
  combineAlerts,
  combinedUnder,
  haveCommonSubject,
  isAboutPair,
  type AlertMethod,
  type PendingAlert,
} from '../core/index.ts';
import type { Trigger } from '../options.ts';
import type { SendResult } from '../ports.ts';
import type { AlertResult } from '../../../reports/index.ts';
import type { MailPermit, MailRateLimiter, MailSender } from './mail-rate-limiter.ts';

/** Maximum length of a reason, because a mail server may return a long text. */
const WHY_MAX = 500;
/** More pending alerts are combined. If that leaves more than `COMBINED_MAX`, the oldest are given up. */
const [PENDING_MAX, COMBINED_MAX] = [40, 20] as const;
/** An alert that has failed for this long may be at fault itself, so it becomes a line of the next one. */
const OWN_FAULT_MS = 86_400_000;
const REMOVED = 'it was removed from the profile';

export type OutboxDeps = Readonly<{
  trigger: () => Trigger;
  clock: Clock;
  mailLimit: Pick<MailRateLimiter, 'request' | 'withdraw'>;
  /** Never rejects. `notice`: a sentence to add to an e-mail. */
  send: (alert: PendingAlert, notice: string | null) => Promise<SendResult>;
  onFailed: (way: AlertMethod, outcome: 'waits' | 'lost', why: string) => void;
  /** The pending alerts or the latest result have changed. */
  onChange: () => void;
}>;

/** Only alerts whose record can no longer be lost are sent. */
type Entry = { alert: PendingAlert; isSaved: boolean };

type Activity =
  | Readonly<{ is: 'idle' }>
  | Readonly<{ is: 'limited'; since: number }>
  | Readonly<{ is: 'sending'; entry: Entry }>;

export class Outbox implements MailSender {
  readonly #way: AlertMethod;
  readonly #deps: OutboxDeps;
  #entries: readonly Entry[];
  #result: AlertResult | null;
  #activity: Activity = { is: 'idle' };
  /** `closed`: another outbox continues. `removed`: none does. */
  #state: 'open' | 'closed' | 'removed' = 'open';
  /** The recipients that get nothing until the backoff has passed. The others don't wait for them. */
  #failing: readonly string[] = [];
  #failures = 0;
  #cancelBackoff: Cancel = () => undefined;

  constructor(
    way: AlertMethod,
    deps: OutboxDeps,
    saved: readonly PendingAlert[],
    result: AlertResult | null,
  ) {
    this.#way = way;
    this.#deps = deps;
    this.#entries = saved
      .map((alert) => ({ alert, isSaved: true }))
      .filter((entry) => this.#recipientsOf(entry).length > 0);
    this.#result = result;
  }

  get alerts(): PendingAlert[] {
    return this.#entries.map(({ alert }) => alert);
  }

  /** The result of the latest attempt. */
  get result(): AlertResult | null {
    return this.#result;
  }

  /** The same, unless its alerts wait for the limit. */
  get status(): AlertResult | null {
    if (this.#activity.is !== 'limited') return this.#result;
    const why = 'mail.perHourMax is reached, so they are sent together later';
    return { is: 'waits', at: this.#activity.since, why, sentAt: this.#result?.sentAt ?? null };
  }

  add(alert: PendingAlert): void {
    this.#entries = [...this.#entries, { alert, isSaved: false }];
    if (this.#entries.length <= PENDING_MAX) return;
    this.#combine(this.#waiting);
    for (const entry of this.#waiting.slice(0, -COMBINED_MAX))
      this.#giveUp(entry, 'too many alerts are waiting');
  }

  /** Call this when the record is written, and the result when that is committed. */
  onSaving(): () => void {
    const entries = this.#entries;
    return () => {
      for (const entry of entries) entry.isSaved = true;
      this.sendNext();
    };
  }

  /** A new address may be the correction of one that has failed. */
  addRecipients(added: readonly string[]): void {
    for (const entry of this.#entries)
      if (entry.alert.left !== undefined)
        entry.alert = { ...entry.alert, left: [...entry.alert.left, ...added] };
    for (const entry of this.#waiting)
      if (this.#recipientsOf(entry).length === 0)
        this.#giveUp(entry, 'its recipients were removed from the profile');
  }

  /** Ends the backoff. */
  retry(): void {
    this.#cancelBackoff();
    this.#failing = [];
    this.sendNext();
  }

  /** Gives up the pending alerts. One that is in flight may still arrive. */
  remove(): void {
    this.close();
    this.#state = 'removed';
    for (const entry of this.#waiting) this.#giveUp(entry, REMOVED);
  }

  close(): void {
    this.#state = 'closed';
    this.#cancelBackoff();
    this.#deps.mailLimit.withdraw(this);
  }

  sendNext(): void {
    if (this.#state !== 'open' || this.#activity.is === 'sending' || this.#next === undefined) return;
    if (this.#way !== 'email') return void this.#send(null);
    if (this.#activity.is === 'idle') this.#activity = { is: 'limited', since: this.#deps.clock.wall() };
    this.#deps.mailLimit.request(this);
  }

  isAboutPair(): boolean {
    return this.#ready.some(({ alert }) => isAboutPair(alert.event));
  }

  onPermit(permit: MailPermit): void {
    this.#activity = { is: 'idle' };
    if (permit.isScarce) this.#combine(this.#entries.filter(({ isSaved }) => isSaved));
    void this.#send(permit);
  }

  async #send(permit: MailPermit | null): Promise<void> {
    const entry = this.#next;
    if (entry === undefined) return permit?.settle(false);
    const to = this.#readyOf(entry);
    const skipped = this.#recipientsOf(entry).filter((recipient) => !to.includes(recipient));
    this.#activity = { is: 'sending', entry };
    const result = await this.#deps.send({ ...entry.alert, left: to }, permit?.notice ?? null);
    this.#activity = { is: 'idle' };
    permit?.settle(hasArrived(result));
    if (this.#state === 'closed') return;
    if (result.kind === 'failed' && this.#state === 'open') {
      const failing = result.left ?? to;
      const hasChanged = failing.length < to.length || this.#failures === 0;
      this.#keepFor(entry, (recipient) => failing.includes(recipient) || !to.includes(recipient));
      this.#backOff(entry, failing, result.why);
      if (hasChanged) this.#deps.onChange();
    } else {
      this.#keepFor(entry, (recipient) => skipped.includes(recipient));
      if (this.#failing.length === 0) this.#failures = 0;
      if (result.kind !== 'sent') this.#record('lost', result.why);
      else if (this.#failing.length === 0) this.#record('sent', '');
      if (this.#state === 'open') this.#deps.onChange();
    }
    this.sendNext();
  }

  #backOff(entry: Entry, failing: readonly string[], why: string): void {
    const { clock } = this.#deps;
    if (this.#failures === 0 || this.#isOtherReason(why)) this.#record('waits', why);
    this.#failures += 1;
    this.#failing = [...this.#failing, ...failing];
    this.#cancelBackoff();
    this.#cancelBackoff = clock.after(alertBackoffMs(this.#failures), () => this.retry());
    const next = this.#entries[this.#entries.indexOf(entry) + 1];
    if (next === undefined || clock.wall() - entry.alert.owedAt < OWN_FAULT_MS) return;
    if (this.#way === 'email' && audienceOf(entry) !== audienceOf(next)) return;
    next.alert = combinedUnder(next.alert, [entry.alert, next.alert]);
    this.#keepFor(entry, () => false);
  }

  /** Answers often have a time or an ID, so the only numbers that count are codes of three digits. */
  #isOtherReason(why: string): boolean {
    const gist = (text = ''): string =>
      text.slice(0, WHY_MAX).replace(/\S*\d\S*/g, (word) => (/^\d{3}\D?$/.test(word) ? word : ''));
    return gist(why) !== gist(this.#result?.why);
  }

  /** The alert stays pending only for these recipients. */
  #keepFor(entry: Entry, isOwed: (recipient: string) => boolean): void {
    const all = this.#recipientsOf(entry);
    const left = all.filter(isOwed);
    if (left.length === 0) this.#entries = this.#entries.filter((one) => one !== entry);
    else if (left.length < all.length) entry.alert = { ...entry.alert, left };
  }

  /** Replaces neighbours that have the same recipients with as few alerts as possible. */
  #combine(chosen: readonly Entry[]): void {
    const runs: Entry[][] = [];
    for (const entry of this.#entries) {
      const run = runs.at(-1) ?? [];
      const [first] = run;
      const fits =
        first && chosen.includes(first) && chosen.includes(entry) && audienceOf(first) === audienceOf(entry);
      if (fits === true) run.push(entry);
      else runs.push([entry]);
    }
    this.#entries = runs.flatMap((run) => {
      const isSaved = run.every((entry) => entry.isSaved);
      return run.length === 1
        ? run
        : combineAlerts(run.map(({ alert }) => alert)).map((alert) => ({ alert, isSaved }));
    });
  }

  #giveUp(entry: Entry, why: string): void {
    this.#keepFor(entry, () => false);
    this.#record('lost', why);
  }

  #record(is: AlertResult['is'], why: string): void {
    const at = this.#deps.clock.wall();
    this.#result = {
      is,
      at,
      why: why.slice(0, WHY_MAX),
      sentAt: is === 'sent' ? at : (this.#result?.sentAt ?? null),
    };
    if (is !== 'sent') this.#deps.onFailed(this.#way, is, why);
  }

  /** All but the one in flight. */
  get #waiting(): Entry[] {
    const activity = this.#activity;
    return this.#entries.filter((entry) => activity.is !== 'sending' || entry !== activity.entry);
  }

  get #ready(): Entry[] {
    return this.#entries.filter((entry) => this.#readyOf(entry).length > 0);
  }

  get #next(): Entry | undefined {
    const ready = this.#ready;
    const urgent = Math.max(
      0,
      ready.findIndex(({ alert }) => isAboutPair(alert.event)),
    );
    const candidates = ready.slice(0, urgent + 1);
    if (candidates.length === 0) return undefined;
    // A combined alert about the pair must not overtake an earlier one about another of its subjects.
    const next = candidates.reduceRight((later, entry) =>
      haveCommonSubject(entry.alert, later.alert) ? entry : later,
    );
    return next.isSaved ? next : undefined;
  }

  #readyOf(entry: Entry): string[] {
    return this.#recipientsOf(entry).filter((recipient) => !this.#failing.includes(recipient));
  }

  /** Other methods than e-mail have one recipient. */
  #recipientsOf({ alert: { left } }: Entry): readonly string[] {
    if (this.#way !== 'email') return [this.#way];
    return this.#deps.trigger().email.to.filter((address) => left?.includes(address) ?? true);
  }
}

const audienceOf = ({ alert }: Entry): string => alert.left?.join() ?? '';

/** True if the mail server has accepted it for at least one recipient. */
export const hasArrived = (result: SendResult): boolean =>
  result.kind === 'sent' || result.isPartial === true;
