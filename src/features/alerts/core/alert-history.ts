/** What a trigger has reported. It survives a failover, also to or from an older release. */
import { subjectOf, type PairEvent } from '../../../core/events/index.ts';

/** The last of `count` events about one subject. */
export type Unsent = Readonly<{ event: PairEvent; count: number }>;

export type SubjectHistory = Readonly<{
  /** The notices within `atMostEvery`. */
  recent: readonly (readonly [subject: string, at: number, severity?: number])[];
  /** The events that have ended subjects of `about`. */
  endings: readonly PairEvent[];
  /** The problems of `about` that were reported as critical. */
  critical?: readonly string[];
  /** When a notice last stood for several subjects. */
  summarisedAt: number | null;
  unsent?: readonly Unsent[];
}>;

export type AlertHistory = Readonly<{
  /** The subjects whose beginning was reported, but not their end. */
  about: readonly string[];
  isOpen: boolean;
  /** The trigger is muted, or nothing was due since. */
  isHushed: boolean;
  /** Older releases have this only for queues, or not at all. */
  queues?: SubjectHistory;
  /** These four are what they have instead: time and severity of the last notice, and the events since. */
  toldAt: number | null;
  gravity: number;
  unsaid: number;
  last: PairEvent | null;
}>;

export const EMPTY_ALERT_HISTORY: AlertHistory = {
  toldAt: null,
  gravity: 0,
  unsaid: 0,
  last: null,
  isOpen: false,
  about: [],
  isHushed: false,
};

export function alertHistory(
  queues: SubjectHistory,
  about: readonly string[],
  isHushed: boolean,
): AlertHistory {
  const [, toldAt = null, gravity = 0] = queues.recent.at(-1) ?? [];
  const { event: last = null, count: unsaid = 0 } = queues.unsent?.at(-1) ?? {};
  return { toldAt, gravity, unsaid, last, isOpen: about.length > 0, about, isHushed, queues };
}

/** `type`: the subject if an older release has stored none. */
export function subjectsIn(
  history: AlertHistory,
  type: string,
): SubjectHistory & Pick<AlertHistory, 'about'> {
  const { queues, toldAt, gravity, unsaid: count, last, isOpen } = history;
  const about = isOpen && history.about.length === 0 ? [type] : history.about;
  const told =
    toldAt === null ? [] : [[about[0] ?? (last === null ? type : subjectOf(last)), toldAt, gravity] as const];
  // An older release that has been active since has changed only its own fields.
  const isCurrent = last?.at === queues?.unsent?.at(-1)?.event.at;
  return {
    about,
    // The caller has limited `toldAt`, because the other server's clock may have been ahead.
    recent: (queues?.recent ?? told).map(([subject, at, severity = 0]) => [
      subject,
      Math.min(at, toldAt ?? at),
      severity,
    ]),
    endings: queues?.endings.filter((event) => about.includes(subjectOf(event))) ?? [],
    critical: queues?.critical?.filter((subject) => about.includes(subject)) ?? [],
    summarisedAt: queues?.summarisedAt ?? null,
    unsent: isCurrent ? (queues?.unsent ?? []) : last === null ? [] : [{ event: last, count }],
  };
}
