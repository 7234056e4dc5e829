/**
 * Applies an edited profile to both servers of the pair, or to neither.
 *
 * 1. Both servers prepare their parts. The primary is first, so that one of two simultaneous applies succeeds.
 * 2. Both write their files. From here on, a server that restarts has the new settings.
 * 3. The standby takes them into effect, and then the active server. So whatever the active server has started with
 *    the new settings, the standby can continue after a takeover.
 *
 * A new secret takes several such rounds. The witness gets the keys of each between 1 and 2.
 */
import { createHash, randomBytes } from 'node:crypto';
import type { ApiRefusal } from '../../admin/index.ts';
import { errorText, otherServer, SERVERS, type ServerName, LAST_RELEASE } from '../../base/index.ts';
import type { PairSecrets } from '../../io/tls-port/index.ts';
import { counterpartOf, hostsMayOverlap } from '../../profile/index.ts';
import type { PlannedChange } from './apply-draft.ts';
import { applyError } from './apply-errors.ts';
import { planApply, sharedKeys, type ApplyPart, type Inspection, type SecretsState } from './apply-plan.ts';
import type { PlannedSocket } from './listen-check.ts';
import { SaveError } from './save-error.ts';
import { refusalFromError } from './save-pair.ts';
import { areSameSecrets, nextSecrets, withSecrets } from './secret-steps.ts';

export type CheckedPart = Readonly<{
  changes: readonly PlannedChange[];
  warnings: readonly string[];
  /** True if settings wait for a restart afterwards, perhaps from an earlier apply. */
  needsRestart: boolean;
  /** What the server opens at its next start. Absent on a machine of its own. */
  ports?: Readonly<{ machine: string; sockets: readonly PlannedSocket[] }> | undefined;
}>;

/** Identifies one apply. `by`: the operator. */
export type ApplyTicket = Readonly<{ id: string; by: string }>;

/** The steps of one server. Each rejects with an error that has a code. */
export type ApplySteps = Readonly<{
  inspect: () => Promise<Inspection>;
  /** Also tries the forwards that are new or changed. Changes nothing. */
  check: (part: ApplyPart) => Promise<CheckedPart>;
  /** Checks the part, and reserves the server for this apply. */
  prepare: (ticket: ApplyTicket, part: ApplyPart) => Promise<CheckedPart>;
  write: (ticket: ApplyTicket) => Promise<void>;
  activate: (ticket: ApplyTicket) => Promise<void>;
  /** Updates the copy of the other server's profile, and ends the reservation. Returns warnings. */
  finish: (ticket: ApplyTicket) => Promise<readonly string[]>;
  /** Restores the file if it was written, and ends the reservation. */
  cancel: (ticket: ApplyTicket) => Promise<void>;
}>;

/** The other server can't take part. */
export class PeerMissingError extends Error {
  override name = 'PeerMissingError';
}

/** Identifies a plan. `servers`: those that take part. */
type PlanId = Readonly<{ hash: string; servers: readonly ServerName[] }>;

export type ApplyRequest = ApplyTicket &
  Readonly<{
    /** The plan that the operator has seen. Without it, nothing is changed. */
    shown?: PlanId | undefined;
    isAlone?: boolean | undefined;
    overwrites?: boolean | undefined;
    /** Changes `pair.secret` to a random one. */
    hasNewSecret?: boolean | undefined;
  }>;

type PairChange = Omit<PlannedChange, 'path'> & Readonly<{ key: string; on: readonly ServerName[] }>;

export type ApplyReport = PlanId &
  Readonly<{
    kind: 'done';
    file: string;
    changes: readonly PairChange[];
    warnings: readonly string[];
    /** The servers that need a restart afterwards, the standby first. */
    restart: readonly ServerName[];
  }>;

export type ApplyPair = Readonly<{
  me: ServerName;
  /** The server that accepts clients, as far as is known. */
  active: () => ServerName;
  steps: Readonly<Record<ServerName, ApplySteps>>;
  /** Rejects with `SaveError` unless the witness, if there is one, accepts exactly these secrets afterwards. */
  setWitnessKeys: (secrets: PairSecrets) => Promise<void>;
}>;

type Member = Readonly<{ server: ServerName; steps: ApplySteps; part: ApplyPart }>;
/** `servers`: the secrets of the members. */
type SecretChange = Readonly<{ wanted: PairSecrets; servers: readonly SecretsState[] }>;
type Checked = Readonly<{ server: ServerName }> & CheckedPart;

export async function applyPair(pair: ApplyPair, request: ApplyRequest): Promise<ApplyReport | ApiRefusal> {
  try {
    const { members, warnings, whyAway, change, ...plan } = await planOf(pair, request);
    const { shown } = request;
    if (shown !== undefined && shown.hash !== plan.hash)
      throw outdatedError(shown, otherServer(pair.me), whyAway);
    const checked = await (shown === undefined
      ? check(pair, change === null ? members : withStep(members, change.wanted, change))
      : commitAll(pair, members, { id: request.id, by: request.by }, change));
    return {
      kind: 'done',
      ...plan,
      changes: mergedChanges(checked),
      warnings: [
        ...warnings,
        ...checked.flatMap((one) => one.warnings.map((text) => `${one.server}: ${text}`)),
      ],
      restart: standbyFirst(pair, checked).flatMap((one) => (one.needsRestart ? [one.server] : [])),
    };
  } catch (error) {
    const refusal = refusalFromError(error);
    return ['LS_APPLY_UNCONFIRMED', 'LS_APPLY_SECRET_STOPPED'].includes(refusal.code)
      ? { ...refusal, kind: 'failed' }
      : refusal;
  }
}

async function planOf(
  { me, steps, active }: ApplyPair,
  { isAlone = false, overwrites = false, hasNewSecret = false }: ApplyRequest,
) {
  const other = otherServer(me);
  const [mine, found] = await Promise.all([
    steps[me].inspect(),
    steps[other].inspect().catch((error: unknown) => {
      if (error instanceof PeerMissingError) return error;
      throw errorOn(other, error);
    }),
  ]);
  const theirs = found instanceof PeerMissingError ? null : found;
  const plan = planApply(me, mine, theirs, overwrites);
  const warnings = [...plan.warnings];
  const change = secretChangeOf(other, mine, theirs, hasNewSecret);
  if (found instanceof PeerMissingError && change !== null) {
    // A standby that is only cut off would lock the active server out of the witness.
    if (!isAlone || active() !== me)
      throw applyError(
        'LS_APPLY_SECRET',
        `the ${other} is not responding (${found.message})`,
        'Start it, then repeat the command. If it stays away, add --alone on the active server',
      );
    warnings.push(
      `The ${other} can't join until you write the new pair.secret to its profile, and restart it.`,
    );
  }
  if (found instanceof PeerMissingError) {
    const shared = plan.own.keys
      .filter((key) => sharedKeys().some((one) => one.key === key) || counterpartOf(key) !== null)
      .join(', ');
    if (shared !== '' && !isAlone) throw applyError('LS_APPLY_AWAY', other, shared, found.message);
    warnings.push(
      `The ${other} takes no part, because it is not responding.${shared === '' ? '' : ' Run lockstep apply again when it is back.'}`,
    );
  }
  const members = SERVERS.flatMap((server): Member[] => {
    const part = server === me ? plan.own : plan.other;
    return part === null ? [] : [{ server, steps: steps[server], part }];
  });
  const shown = members.map(({ part }) => [part.hash, part.keys, Object.keys(part.values)]);
  const hash = createHash('sha256')
    .update(JSON.stringify([shown, change !== null]))
    .digest('hex');
  const whyAway = found instanceof PeerMissingError ? found.message : null;
  return {
    hash,
    servers: members.map(({ server }) => server),
    file: mine.file,
    members,
    warnings,
    whyAway,
    change,
  };
}

/** Returns null if the servers run with the secrets in this server's file. */
function secretChangeOf(
  other: ServerName,
  mine: Inspection,
  theirs: Inspection | null,
  hasNewSecret: boolean,
): SecretChange | null {
  const servers = [mine, theirs].flatMap((one) => one?.secrets ?? []);
  const wanted = hasNewSecret
    ? { secret: randomBytes(24).toString('hex'), otherSecret: '' }
    : mine.secrets?.file;
  if (wanted === undefined || servers.every(({ running }) => areSameSecrets(running, wanted))) return null;
  if (theirs !== null && theirs.secrets === undefined)
    throw applyError(
      'LS_APPLY_SECRET',
      `the ${other} runs ${LAST_RELEASE}`,
      'Undo any edit of it, and finish the upgrade first',
    );
  return { wanted, servers };
}

const withStep = (members: readonly Member[], step: PairSecrets, { servers }: SecretChange): Member[] =>
  members.map((member) => ({ ...member, part: withSecrets(member.part, step, servers) }));

/** The first round has all other changes too. */
async function commitAll(
  pair: ApplyPair,
  members: readonly Member[],
  ticket: ApplyTicket,
  change: SecretChange | null,
): Promise<Checked[]> {
  if (change === null) return commit(pair, members, ticket);
  const { wanted } = change;
  let step = nextSecrets(wanted, change.servers);
  const checked = await commit(pair, withStep(members, step, change), ticket, step);
  try {
    while (!areSameSecrets(step, wanted)) {
      const found = await Promise.all(
        members.map(async (member) => ({ ...member, now: await member.steps.inspect() })),
      );
      const servers = found.flatMap(({ now }) => now.secrets ?? []);
      if (servers.length < members.length || !servers.every(({ running }) => areSameSecrets(running, step)))
        throw applyError('LS_APPLY_CHANGED');
      step = nextSecrets(
        wanted,
        servers.map(({ running }) => ({ running, file: running })),
      );
      const next = found.map(({ now, ...member }) => ({
        ...member,
        part: { hash: now.hash, keys: [], values: {}, copy: [] },
      }));
      await commit(pair, withStep(next, step, { wanted, servers }), ticket, step);
    }
  } catch (error) {
    throw applyError('LS_APPLY_SECRET_STOPPED', errorText(error));
  }
  return checked;
}

/** Says why the plan that was shown no longer holds. `whyAway`: null if the other server takes part now. */
function outdatedError(shown: PlanId, other: ServerName, whyAway: string | null): SaveError {
  const tookPart = shown.servers.includes(other);
  if (whyAway !== null && tookPart) return applyError('LS_APPLY_AWAY', other, '', whyAway);
  return applyError('LS_APPLY_CHANGED', whyAway === null && !tookPart ? other : undefined);
}

/** If both servers refuse, reports the reason of this one. The other may be too old to understand the change. */
async function check({ me }: ApplyPair, members: readonly Member[]): Promise<Checked[]> {
  const checks = members.map(({ server, steps, part }) => checkOn(server, steps.check(part)));
  try {
    return refuseSharedPort(await Promise.all(checks));
  } catch (error) {
    await checks[members.findIndex(({ server }) => server === me)];
    throw error;
  }
}

async function commit(
  pair: ApplyPair,
  members: readonly Member[],
  ticket: ApplyTicket,
  secrets?: PairSecrets,
): Promise<Checked[]> {
  const checked: Checked[] = [];
  try {
    for (const { server, steps, part } of members)
      checked.push(await checkOn(server, steps.prepare(ticket, part)));
    refuseSharedPort(checked);
    if (secrets !== undefined) await pair.setWitnessKeys(secrets);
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
  const warnings = await Promise.all(members.map(({ steps }) => steps.finish(ticket).catch(() => [])));
  if (failures[0] !== undefined) throw failures[0];
  // The plan has shown the other warnings.
  return checked.map((one, n) => ({ ...one, warnings: warnings[n] ?? [] }));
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

const standbyFirst = <T extends Readonly<{ server: ServerName }>>(pair: ApplyPair, all: readonly T[]): T[] =>
  all.toSorted((a, b) => Number(a.server === pair.active()) - Number(b.server === pair.active()));

const checkOn = (server: ServerName, check: Promise<CheckedPart>): Promise<Checked> =>
  check.then(
    (found) => ({ server, ...found }),
    (error: unknown) => Promise.reject(errorOn(server, error)),
  );

/** Names the server in the error of one of its steps. */
function errorOn(server: ServerName, error: unknown): SaveError {
  if (error instanceof PeerMissingError) return applyError('LS_APPLY_UNCONFIRMED', server, error.message);
  const { code, why } = refusalFromError(error);
  return new SaveError(code, `The ${server} refuses:${why.includes('\n') ? '\n' : ' '}${why}`);
}

/** Lists a change once if it is the same on both servers. */
function mergedChanges(checked: readonly Checked[]): PairChange[] {
  const merged = new Map<string, PairChange>();
  for (const { server, changes } of checked)
    for (const { path, ...change } of changes) {
      const id = JSON.stringify([path, change]);
      merged.set(id, { key: path.join('.'), ...change, on: [...(merged.get(id)?.on ?? []), server] });
    }
  return [...merged.values()];
}
