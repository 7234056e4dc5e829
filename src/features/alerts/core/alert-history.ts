/** What a trigger has reported, and its stored form. That survives a failover and an upgrade. */
import { subjectOf, type PairEvent } from '../../../core/events/index.ts';

/** Older releases store no causes. These stand for those that the subject has when it is next seen, or its warnings. */
export const [ANY_CAUSE, ANY_WARNING] = ['*', '*warning'] as const;

/** The last of `count` events about one subject, and the causes of them all. */
export type Unsent = Readonly<{ event: PairEvent; count: number; causes: readonly string[] }>;

export type SubjectRecord = Readonly<{
  subject: string;
  /** The causes that the recipients were last told; null unless they wait for its end. */
  reported: readonly string[] | null;
  /** The event that has ended a reported subject. */
  ending: PairEvent | null;
  unsent: Unsent | null;
  /** Its last alert within `atMostEvery`, with the causes of the earlier ones too. */
  last: Readonly<{ at: number; rank: number; causes: readonly string[] }> | null;
}>;

export const newSubjectRecord = (subject: string): SubjectRecord => ({
  subject,
  reported: null,
  ending: null,
  unsent: null,
  last: null,
});

type StoredSubjects = Readonly<{
  recent: readonly (readonly [subject: string, at: number, rank?: number, causes?: readonly string[]])[];
  /** The events that have ended subjects of `about`. */
  endings: readonly PairEvent[];
  /** Only in a history without `causes`: the problems of `about` that were reported as critical. */
  critical?: readonly string[];
  /** The reported causes of the subjects of `about`. */
  causes?: readonly (readonly [subject: string, causes: readonly string[]])[];
  unsent?: readonly (Omit<Unsent, 'causes'> & Partial<Unsent>)[];
}>;

export type AlertHistory = Readonly<{
  /** The subjects whose beginning was reported, but not their end. */
  about: readonly string[];
  isOpen: boolean;
  /** The trigger is muted, or nothing was due since. */
  isHushed: boolean;
  /** Older releases have this only for queues, or not at all. */
  queues?: StoredSubjects;
  /** The time of the last notice, and the last event of `queues.unsent`. */
  toldAt: number | null;
  last: PairEvent | null;
  /** Only from older releases: the rank of that notice, and the number of events since. */
  gravity?: number;
  unsaid?: number;
}>;

export const EMPTY_ALERT_HISTORY: AlertHistory = {
  toldAt: null,
  last: null,
  isOpen: false,
  about: [],
  isHushed: false,
};

export function alertHistory(records: readonly SubjectRecord[], isHushed: boolean): AlertHistory {
  const causes = records.flatMap(({ subject, reported }) =>
    reported === null ? [] : [[subject, reported] as const],
  );
  const queues = {
    recent: records
      .flatMap(({ subject, last }) =>
        last === null ? [] : [[subject, last.at, last.rank, last.causes] as const],
      )
      .sort((a, b) => a[1] - b[1]),
    endings: records.flatMap(({ ending }) => ending ?? []),
    causes,
    unsent: records.flatMap(({ unsent }) => unsent ?? []),
  };
  const about = causes.map(([subject]) => subject);
  const [, toldAt = null] = queues.recent.at(-1) ?? [];
  const last = queues.unsent.at(-1)?.event ?? null;
  return { toldAt, last, isOpen: about.length > 0, about, isHushed, queues };
}

/** `type`: the subject if an older release has stored none. */
export function subjectsIn(history: AlertHistory, type: string): SubjectRecord[] {
  const { queues, toldAt, gravity = 0, unsaid: count = 0, last, isOpen, isHushed } = history;
  const records = new Map<string, SubjectRecord>();
  const set = (subject: string, fields: Partial<SubjectRecord>): void =>
    void records.set(subject, { ...(records.get(subject) ?? newSubjectRecord(subject)), ...fields });
  const about = isOpen && history.about.length === 0 ? [type] : history.about;
  const causes = new Map(queues?.causes);
  for (const subject of about) {
    const unknown = queues?.critical?.includes(subject) === true ? ANY_CAUSE : ANY_WARNING;
    set(subject, { reported: isHushed ? [] : (causes.get(subject) ?? [unknown]) });
  }
  for (const ending of queues?.endings ?? [])
    if (records.has(subjectOf(ending))) set(subjectOf(ending), { ending });
  const told: StoredSubjects['recent'] =
    toldAt === null ? [] : [[about[0] ?? (last === null ? type : subjectOf(last)), toldAt, gravity]];
  // The caller has limited `toldAt`, because the other server's clock may have been ahead.
  for (const [subject, at, rank = 0, recent = []] of queues?.recent ?? told)
    set(subject, { last: { at: Math.min(at, toldAt ?? at), rank, causes: recent } });
  // An older release that has been active since has changed only its own fields.
  const isCurrent = last?.at === queues?.unsent?.at(-1)?.event.at;
  for (const one of isCurrent ? (queues?.unsent ?? []) : last === null ? [] : [{ event: last, count }])
    set(subjectOf(one.event), { unsent: { causes: [], ...one } });
  return [...records.values()];
}

/** Adds what a server has reported by itself, while it was not active, to what the active servers have reported. */
export function mergedHistory(shared: AlertHistory, own: AlertHistory, type: string): AlertHistory {
  const records = new Map(subjectsIn(shared, type).map((record) => [record.subject, record]));
  for (const mine of subjectsIn(own, type)) {
    const theirs = records.get(mine.subject) ?? newSubjectRecord(mine.subject);
    const count = (mine.unsent?.count ?? 0) + (theirs.unsent?.count ?? 0);
    const unsent = mine.unsent ?? theirs.unsent;
    records.set(mine.subject, {
      ...(mine.reported === null ? theirs : mine),
      unsent: unsent && { ...unsent, count },
      last: mine.last ?? theirs.last,
    });
  }
  return alertHistory([...records.values()], shared.isHushed);
}
