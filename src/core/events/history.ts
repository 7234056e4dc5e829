/**
 * Evaluates a period of the event log: how long clients were served, how long the pair was protected, and
 * what interrupted the service. It uses the events of both servers, so it is only as exact as their clocks
 * agree. A server that fails can't record its end, so the time at which the other server lost it counts. If
 * there is none, that period is unknown.
 */
import type { PairEvent } from './event.ts';
import { isCause, type Cause } from './table.ts';

type ServerName = PairEvent['server'];
export type Stretch = Readonly<{ from: number; to: number }>;
/** `cause`: that of the takeover with which it began, if an event has it. */
export type Reign = Stretch & Readonly<{ server: ServerName; why: string; cause?: Cause }>;

/** `isOrdered`: it is a switchover. */
export type Takeover = Readonly<{ at: number; to: ServerName; isOrdered: boolean; cause: Cause }>;
export type Interruption = Stretch & Readonly<{ next: ServerName; why: string }>;

export type History = Stretch &
  Readonly<{
    servedMs: number;
    /** Time during which either server could have failed. */
    protectedMs: number;
    interruptions: readonly Interruption[];
    takeovers: readonly Takeover[];
    unknown: readonly Stretch[];
  }>;

const SERVING: readonly string[] = ['ACTIVE', 'ACTIVE_SYNC', 'STANDALONE'];
/** The servers warn if their clocks differ by more than this. */
const CLOCKS_MS_MAX = 5_000;
/** Maximum age of a sign of life. */
export const LIFE_SIGN_MS = 10_000;

/**
 * Returns null if no server was active in this period, as far as the events show. `events`: those of both
 * servers, sorted by time, if possible from before `from`.
 */
export function historyOf(events: readonly PairEvent[], { from, to }: Stretch): History | null {
  const { reigns, unknown } = reignsIn(events, to);
  const [first] = reigns;
  if (first === undefined || first.from >= to) return null;
  // The history starts when the pair is active for the first time.
  const whole = { from: Math.max(from, first.from), to };
  const within = <T extends Stretch>(stretches: readonly T[]): T[] =>
    stretches.flatMap((one) => {
      const cut = { ...one, from: Math.max(one.from, whole.from), to: Math.min(one.to, whole.to) };
      return cut.from < cut.to ? [cut] : [];
    });
  const holes = within(without(unknown, reigns));
  const interruptions = reigns.slice(1).map((reign, n) => ({
    from: reigns[n]?.to ?? reign.from,
    to: reign.from,
    next: reign.server,
    why: reign.why,
  }));
  const last = reigns.at(-1);
  if (last !== undefined && last.to < to)
    interruptions.push({ from: last.to, to, next: last.server, why: 'no server is active yet' });
  return {
    ...whole,
    servedMs: lengthOf(within(reigns)),
    protectedMs: lengthOf(within(without(activeIn(events, reigns), lacksIn(events, to)))),
    interruptions: within(without(interruptions, unknown)),
    takeovers: takeoversIn(events, reigns).filter(({ at }) => at >= whole.from && at < to),
    unknown: holes,
  };
}

export const lengthOf = (stretches: readonly Stretch[]): number =>
  stretches.reduce((sum, { from, to }) => sum + to - from, 0);

/**
 * Returns which server was active when. Two are never active at the same time: if the events suggest otherwise,
 * the server that became active later had already lost contact with the other.
 */
export function reignsIn(events: readonly PairEvent[], end: number): { reigns: Reign[]; unknown: Stretch[] } {
  const reigns: Reign[] = [];
  const unknown: Stretch[] = [];
  const now: { reign: Omit<Reign, 'to'> | null } = { reign: null };
  /** By server: when the other one lost it; its last event; its last sign of life. */
  const lost = new Map<ServerName, number>();
  const heard = new Map<ServerName, number>();
  const alive = new Map<ServerName, number>();
  const close = (to: number): void => {
    if (now.reign !== null) reigns.push({ ...now.reign, to: Math.max(now.reign.from, to) });
    now.reign = null;
  };
  const unknownUntil = (to: number): void => {
    const from = reigns.at(-1)?.to ?? to;
    if (unknown.at(-1)?.from === from) unknown.pop();
    if (from < to) unknown.push({ from, to });
  };
  const lostSince = (server: ServerName, since: number): number | null => {
    const at = lost.get(server) ?? 0;
    return at > since ? at : null;
  };
  for (const event of events) {
    const { server, at } = event;
    if (at >= end) break;
    const { reign } = now;
    if (event.type === 'peer' && event.fields.present === 'DEAD') lost.set(otherOf(server), at);
    if (event.type === 'server' && event.fields.what === 'ended') alive.set(server, at);
    if (event.type === 'server' && event.fields.what === 'started' && reign?.server === server) {
      const seen = lostSince(server, reign.from);
      const sign = alive.get(server) ?? 0;
      const last = Math.max(heard.get(server) ?? reign.from, sign);
      close(seen ?? last);
      if (seen === null)
        unknown.push({ from: last, to: sign >= last ? Math.min(at, last + LIFE_SIGN_MS) : at });
    }
    if (event.type === 'state') {
      const serves = SERVING.includes(event.fields.present);
      if (serves && reign?.server !== server) {
        if (reign !== null) close(lostSince(reign.server, reign.from) ?? at);
        // Only the other server's view has this step. It doesn't show when this server became active.
        if (event.fields.previous === 'DEAD') unknownUntil(at);
        now.reign = { server, from: at, why: event.fields.why };
      } else if (!serves && reign?.server === server) close(at);
    }
    const cause = causeIn(event);
    if (cause !== null && reign?.server === server) now.reign = { ...reign, cause };
    heard.set(server, at);
  }
  close(end);
  return { reigns, unknown };
}

const causeIn = ({ type, fields }: PairEvent): Cause | null =>
  type === 'takeover' && isCause(fields.cause) ? fields.cause : null;

const otherOf = (server: ServerName): ServerName => (server === 'primary' ? 'secondary' : 'primary');

/** The periods in which the active server was in state ACTIVE, so that the record named both. */
function activeIn(events: readonly PairEvent[], reigns: readonly Reign[]): Stretch[] {
  return reigns.flatMap(({ server, from, to }) => {
    const found: Stretch[] = [];
    let since: number | null = null;
    for (const event of events) {
      if (event.type !== 'state' || event.server !== server || event.at < from || event.at >= to) continue;
      if (since !== null) found.push({ from: since, to: event.at });
      since = event.fields.present === 'ACTIVE' ? event.at : null;
    }
    return since === null ? found : [...found, { from: since, to }];
  });
}

/** The periods in which either server was missing something that it would have needed alone. */
function lacksIn(events: readonly PairEvent[], end: number): Stretch[] {
  const since = new Map<string, number>();
  const found: Stretch[] = [];
  const over = (name: string, at: number): void => {
    const from = since.get(name);
    if (from !== undefined) found.push({ from, to: at });
    since.delete(name);
  };
  for (const event of events) {
    if (event.type === 'server')
      for (const name of [...since.keys()]) if (name.startsWith(event.server)) over(name, event.at);
    if (event.type !== 'need') continue;
    const name = `${event.server} ${event.fields.need}`;
    if (event.fields.met === 'yes') over(name, event.at);
    else if (!since.has(name)) since.set(name, event.at);
  }
  for (const name of [...since.keys()]) over(name, end);
  return found;
}

export const kindOf = (cause: Cause): 'failover' | 'switchover' =>
  cause === 'failure' ? 'failover' : 'switchover';

/** Returns the reason for a switchover, from the state of the server that handed over; null if it did not. */
export const switchoverReason = (why: string): string | null => /^switchover: (.*)$/s.exec(why)?.[1] ?? null;

function takeoversIn(events: readonly PairEvent[], reigns: readonly Reign[]): Takeover[] {
  return reigns.flatMap((reign, n) => {
    const former = reigns[n - 1];
    const isOther = former !== undefined && former.server !== reign.server;
    const cause = reign.cause ?? (isOther ? causeByStates(events, former, reign) : null);
    if (cause === null) return [];
    return [{ at: reign.from, to: reign.server, isOrdered: kindOf(cause) === 'switchover', cause }];
  });
}

/** Returns why `server`, which has just become active, took over. For a server that did not see the other one leave. */
export function lastCause(events: readonly PairEvent[], server: ServerName): Cause {
  const { reigns } = reignsIn(events, Infinity);
  const [last] = takeoversIn(events, reigns).filter(({ at }) => at === reigns.at(-1)?.from);
  return last?.to === server ? last.cause : 'failure';
}

/** Derives the cause from the way in which `former` ended. Releases up to 0.3.0 record no event `takeover`. */
function causeByStates(events: readonly PairEvent[], former: Reign, next: Reign): Cause {
  const isForced = events.some(
    ({ at, server, type, fields }) =>
      type === 'order' &&
      fields.order === 'force-active' &&
      fields.outcome.startsWith('done') &&
      server === next.server &&
      at >= next.from &&
      at <= next.to,
  );
  if (isForced) return 'force-active';
  if (next.why === 'switchover') return 'switchover';
  const end = events.find(
    ({ at, server, type, fields }) =>
      server === former.server &&
      at > former.from &&
      (type === 'state' ? !SERVING.includes(fields.present) : type === 'server' && fields.what === 'started'),
  );
  // A frozen server can wake up and stop long after the failover.
  if (end?.type !== 'state' || end.at > next.from + CLOCKS_MS_MAX) return 'failure';
  if (end.fields.present === 'STOPPED') return 'stop';
  // If `next` began without the other server, that one failed in the middle of the switchover.
  const isLost = /^channel lost|no peer$/.test(next.why);
  return switchoverReason(end.fields.why) === null || isLost ? 'failure' : 'switchover';
}

/** Removes the periods in `others` from these. */
function without<T extends Stretch>(stretches: readonly T[], others: readonly Stretch[]): T[] {
  return others.reduce<T[]>(
    (left, { from, to }) =>
      left.flatMap((one) =>
        to <= one.from || from >= one.to
          ? [one]
          : [
              ...(one.from < from ? [{ ...one, to: from }] : []),
              ...(to < one.to ? [{ ...one, from: to }] : []),
            ],
      ),
    [...stretches],
  );
}
