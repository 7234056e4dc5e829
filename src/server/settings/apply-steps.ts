/**
 * The protocol by which settings change: both servers of the pair take their parts of a change, or neither.
 *
 * 1. Both servers prepare their parts. The primary is first, so that one of two simultaneous changes succeeds.
 * 2. Both write their files. From here on, a server that restarts has the new settings.
 * 3. The standby takes them into effect, and then the active server. So whatever the active server has started with
 *    the new settings, the standby can continue after a takeover.
 *
 * apply-pair.ts plans the parts for a file that was edited, and edit-pair.ts those for values that were typed.
 */
import { errorText, noPreviewInLastRelease, SERVERS, type ServerName } from '../../base/index.ts';
import { effectOfKey, hostsMayOverlap, type ProfileChange, type ProfileDraft } from '../../profile/index.ts';
import type { PlannedChange } from './apply-draft.ts';
import { applyError } from './apply-errors.ts';
import type { ApplyPart, Inspection } from './apply-plan.ts';
import type { PlannedSocket } from './listen-check.ts';
import { outcomeOf, type ServerOutcome } from './outcomes.ts';
import { refusalFromError, SaveError } from './save-error.ts';

/** What new settings do to clients and messages. */
export type SettingsPreview = Readonly<{
  /** Who is cut off, and which messages are removed. */
  effects: readonly string[];
  warnings: readonly string[];
  /** Clients that keep the old values for now. */
  delays: readonly string[];
}>;

export type CheckedPart = Readonly<{
  changes: readonly PlannedChange[];
  warnings: readonly string[];
  /** True if settings wait for a restart afterwards, perhaps from an earlier apply. */
  needsRestart: boolean;
  /** What the server opens at its next start. Absent on a machine of its own. */
  ports?: Readonly<{ machine: string; sockets: readonly PlannedSocket[] }> | undefined;
  /** From the active server, and from the one that runs the change. The last release sends none. */
  preview?: SettingsPreview | undefined;
}>;

/** Identifies one change. `by`: the operator. */
export type ApplyTicket = Readonly<{ id: string; by: string }>;

/** The steps of one server. Each rejects with an error that has a code. */
export type ApplySteps = Readonly<{
  /** Returns the state of each key, to plan an apply. */
  inspect: () => Promise<Inspection>;
  /** Returns what typed values would make of the file, to plan their change. */
  draft: (edits: readonly ProfileChange[]) => Promise<Omit<ProfileDraft, 'bytes' | 'store'>>;
  /** Also tries the forwards that are new or changed. Changes nothing. */
  check: (part: ApplyPart) => Promise<CheckedPart>;
  /** Checks the part, and reserves the server for this change. */
  prepare: (ticket: ApplyTicket, part: ApplyPart) => Promise<CheckedPart>;
  write: (ticket: ApplyTicket) => Promise<void>;
  activate: (ticket: ApplyTicket) => Promise<void>;
  /** Updates the copy of the other server's profile, and ends the reservation. Returns what is left to do. */
  finish: (ticket: ApplyTicket) => Promise<readonly string[]>;
  /** Restores the file if it was written, and ends the reservation. */
  cancel: (ticket: ApplyTicket) => Promise<void>;
}>;

/** The other server can't take part. */
export class PeerMissingError extends Error {
  override name = 'PeerMissingError';
}

export type PairRoles = Readonly<{
  /** The server that runs the change. */
  me: ServerName;
  /** The server that accepts clients, as far as is known. */
  active: () => ServerName;
  /** True if the other server has the last release. */
  hasOlderPeer?: () => boolean;
}>;

export type Member = Readonly<{
  server: ServerName;
  steps: Omit<ApplySteps, 'inspect' | 'draft'>;
  part: ApplyPart;
}>;
/** `notes`: what is left to do after a commit. */
export type Checked = Readonly<{ server: ServerName; notes?: readonly string[] }> & CheckedPart;

export type ChangeReport = Readonly<{
  changes: readonly (Omit<PlannedChange, 'path'> & Readonly<{ key: string; on: readonly ServerName[] }>)[];
  /** Includes the effects. */
  warnings: readonly string[];
  effects: readonly string[];
  notes: readonly string[];
  outcomes: readonly ServerOutcome[];
  /** The servers that need a restart afterwards, the standby first. */
  restart: readonly ServerName[];
}>;

/** If both servers refuse, reports the reason of this one. The other may be too old to understand the change. */
export async function check({ me }: PairRoles, members: readonly Member[]): Promise<Checked[]> {
  const checks = members.map(({ server, steps, part }) => checkOn(server, steps.check(part)));
  try {
    return refuseSharedPort(await Promise.all(checks));
  } catch (error) {
    await checks[members.findIndex(({ server }) => server === me)];
    throw error;
  }
}

/** `beforeWrite`: runs between steps 1 and 2. If it rejects, nothing is changed. */
export async function commit(
  pair: PairRoles,
  members: readonly Member[],
  ticket: ApplyTicket,
  beforeWrite?: () => Promise<void>,
): Promise<Checked[]> {
  const checked: Checked[] = [];
  try {
    for (const { server, steps, part } of members)
      checked.push(await checkOn(server, steps.prepare(ticket, part)));
    refuseSharedPort(checked);
    await beforeWrite?.();
    for (const { server, steps } of standbyFirst(pair, members))
      await steps.write(ticket).catch((error: unknown) => Promise.reject(errorOn(server, error)));
  } catch (error) {
    // A server that has stopped responding may have written its file.
    await Promise.allSettled(members.map(({ steps }) => steps.cancel(ticket)));
    throw error;
  }
  // Both files have the change now. So one server continues if the other fails, which gets it at its next start.
  const failures: SaveError[] = [];
  for (const { server, steps } of standbyFirst(pair, members))
    await steps.activate(ticket).catch((error: unknown) => {
      failures.push(applyError('LS_APPLY_UNCONFIRMED', server, errorText(error)));
    });
  const notes = await Promise.all(members.map(({ steps }) => steps.finish(ticket).catch(() => [])));
  if (failures[0] !== undefined) throw failures[0];
  return checked.map((one, n) => ({ ...one, notes: notes[n] ?? [] }));
}

/** Returns the warning for changes of these keys on an active server of the last release, if they need a preview. */
export const unpreviewed = (paths: readonly (readonly string[])[]): string[] =>
  paths.some((path) => effectOfKey(path) !== null) ? [noPreviewInLastRelease()] : [];

export function reportOf(pair: PairRoles, checked: readonly Checked[]): ChangeReport {
  const ordered = standbyFirst(pair, checked);
  // Only the active server knows who is connected.
  const previewing = ordered.findLast(({ preview }) => preview !== undefined);
  const { effects = [], warnings = [], delays = [] } = previewing?.preview ?? {};
  const older = checked.find(
    ({ server }) => server === pair.active() && server !== pair.me && pair.hasOlderPeer?.(),
  );
  const unknown = unpreviewed(older?.changes.map(({ path }) => path) ?? []);
  const withServer = (textsOf: (one: Checked) => readonly string[]): string[] =>
    checked.flatMap((one) => textsOf(one).map((text) => `${one.server}: ${text}`));
  return {
    changes: mergedChanges(checked),
    warnings: [...withServer((one) => one.warnings), ...unknown, ...warnings, ...effects],
    effects,
    notes: withServer((one) => one.notes ?? []),
    outcomes: SERVERS.map((server) =>
      outcomeOf(
        server,
        checked.find((one) => one.server === server)?.changes ?? null,
        server === previewing?.server ? delays : [],
      ),
    ),
    restart: ordered.flatMap((one) => (one.needsRestart ? [one.server] : [])),
  };
}

/** On one machine, the standby can't start while the active server has one of its ports. */
function refuseSharedPort(checked: Checked[]): Checked[] {
  const [first, second] = checked.map(({ ports }) => ports);
  if (first === undefined || first.machine !== second?.machine) return checked;
  for (const { section, host, port, isNew } of first.sockets) {
    const other = second.sockets.find((one) => one.port === port && hostsMayOverlap(one.host, host));
    if (other !== undefined && (isNew || other.isNew)) throw applyError('LS_APPLY_PORT', section, port);
  }
  return checked;
}

const standbyFirst = <T extends Readonly<{ server: ServerName }>>(pair: PairRoles, all: readonly T[]): T[] =>
  all.toSorted((a, b) => Number(a.server === pair.active()) - Number(b.server === pair.active()));

const checkOn = (server: ServerName, step: Promise<CheckedPart>): Promise<Checked> =>
  step.then(
    (found) => ({ server, ...found }),
    (error: unknown) => Promise.reject(errorOn(server, error)),
  );

/** Names the server in the error of one of its steps. */
export function errorOn(server: ServerName, error: unknown): SaveError {
  if (error instanceof PeerMissingError) return applyError('LS_APPLY_UNCONFIRMED', server, error.message);
  const { code, why } = refusalFromError(error);
  return new SaveError(code, `The ${server} refuses:${why.includes('\n') ? '\n' : ' '}${why}`);
}

/** Lists a change once if it is the same on both servers. */
function mergedChanges(checked: readonly Checked[]): ChangeReport['changes'] {
  const merged = new Map<string, ChangeReport['changes'][number]>();
  for (const { server, changes } of checked)
    for (const { path, ...change } of changes) {
      const id = JSON.stringify([path, change]);
      merged.set(id, { key: path.join('.'), ...change, on: [...(merged.get(id)?.on ?? []), server] });
    }
  return [...merged.values()];
}
