/**
 * Applies the edits of this server's profile to the pair. A new secret takes several rounds of apply-steps.ts, and the
 * witness gets the keys of each before the servers write them.
 */
import { createHash, randomBytes } from 'node:crypto';
import type { ApiRefusal } from '../../admin/index.ts';
import { errorText, otherServer, SERVERS, type ServerName, LAST_RELEASE } from '../../base/index.ts';
import type { PairSecrets } from '../../io/tls-port/index.ts';
import { counterpartOf } from '../../profile/index.ts';
import { applyError } from './apply-errors.ts';
import { planApply, sharedKeys, type Inspection, type SecretsState } from './apply-plan.ts';
import {
  check,
  commit,
  errorOn,
  PeerMissingError,
  reportOf,
  type ApplySteps,
  type ApplyTicket,
  type ChangeReport,
  type Checked,
  type Member,
  type PairRoles,
} from './apply-steps.ts';
import { refusalFromError, type SaveError } from './save-error.ts';
import { areSameSecrets, nextSecrets, withSecrets } from './secret-steps.ts';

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

export type ApplyReport = PlanId & Omit<ChangeReport, 'notes'> & Readonly<{ kind: 'done'; file: string }>;

export type ApplyPair = PairRoles &
  Readonly<{
    steps: Readonly<Record<ServerName, ApplySteps>>;
    /** Rejects with `SaveError` unless the witness, if there is one, accepts exactly these secrets afterwards. */
    setWitnessKeys: (secrets: PairSecrets) => Promise<void>;
  }>;

/** `servers`: the secrets of the members. */
type SecretChange = Readonly<{ wanted: PairSecrets; servers: readonly SecretsState[] }>;

export async function applyPair(pair: ApplyPair, request: ApplyRequest): Promise<ApplyReport | ApiRefusal> {
  try {
    const { members, warnings, whyAway, change, ...plan } = await planOf(pair, request);
    const { shown } = request;
    if (shown !== undefined && shown.hash !== plan.hash)
      throw outdatedError(shown, otherServer(pair.me), whyAway);
    const checked = await (shown === undefined
      ? check(pair, change === null ? members : withStep(members, change.wanted, change))
      : commitAll(pair, members, { id: request.id, by: request.by }, change));
    const { notes, ...report } = reportOf(pair, checked);
    return { kind: 'done', ...plan, ...report, warnings: [...warnings, ...report.warnings, ...notes] };
  } catch (error) {
    return refusalFromError(error);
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
  const tellWitness = (): Promise<void> => pair.setWitnessKeys(step);
  const checked = await commit(pair, withStep(members, step, change), ticket, tellWitness);
  try {
    while (!areSameSecrets(step, wanted)) {
      const found = await Promise.all(
        members.map(async (member) => ({ ...member, now: await pair.steps[member.server].inspect() })),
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
      await commit(pair, withStep(next, step, { wanted, servers }), ticket, tellWitness);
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
