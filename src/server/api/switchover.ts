/** Switches over to the other server. Services stop first. Source: PROTOCOL.md §3. */
import * as z from 'zod';
import { resultSchema, serverNameSchema } from '../../admin/index.ts';
import { otherServer, type ServerName } from '../../base/index.ts';
import {
  withLockLabels,
  isRecordLost,
  NEEDED_TO_CLAIM,
  serves,
  worseForClients,
  type UnmetNeed,
} from '../../core/pair/index.ts';
import { assess } from '../../core/verdict/index.ts';
import type { ServerContext } from '../context.ts';
import type { ReportedStatus } from '../../reports/index.ts';
import { doneResult, endpoint, reasonSchema, refusedInThisState } from './admin-endpoint.ts';

const responseSchema = resultSchema({
  clientsWaitedMs: z.number(),
  nowServing: serverNameSchema,
  stuckServices: z.array(z.string()).readonly().optional(),
});
type Report = z.infer<typeof responseSchema>;

export const switchoverEndpoint = endpoint({
  role: 'run',
  meaning: 'Makes the other server active. Either server accepts this.',
  requestSchema: reasonSchema.extend({
    to: serverNameSchema
      .optional()
      .describe('The server that should be active. If it is already, nothing is done.'),
    anyway: z.boolean().optional().describe('Switches over even if clients could not use the other server.'),
  }),
  responseSchema,
  event: ({ why }) => ({ order: 'switchover', why }),
  handle: (server, { why, to, anyway }) => {
    if (to === undefined) return runSwitchover(server, why, { anyway });
    if (isActive(server, to)) return doneResult({ clientsWaitedMs: 0, nowServing: to });
    // A second click, just after the first one, must not move the clients back.
    const leadsAway = server.pair.state === (to === server.profile.server ? 'ACTIVE' : 'PASSIVE');
    return leadsAway
      ? refusedInThisState(`the ${to} is active, but does not accept clients yet; try again in a moment`)
      : runSwitchover(server, why, { anyway });
  },
});

const isActive = ({ profile, pair }: Pick<SwitchoverDeps, 'profile' | 'pair'>, server: ServerName): boolean =>
  server === profile.server ? pair.takesClients : pair.peerTakesClients === true;

/** How long a switchover waits for a standby that the record names, and that is not PASSIVE yet. */
const STANDBY_WAIT_MS = 2_000;

type SwitchoverDeps = Pick<ServerContext, 'profile' | 'pair' | 'services' | 'status' | 'clock'>;

/** `yields`: the pair has started it automatically. */
export async function runSwitchover(
  server: SwitchoverDeps,
  why: string,
  { anyway = false, yields = false }: Readonly<{ anyway?: boolean | undefined; yields?: boolean }>,
): Promise<Report> {
  const { pair, status } = server;
  if (isStandbyPending(pair)) await status.waitUntil(() => !isStandbyPending(pair), STANDBY_WAIT_MS);
  const refusal = refusalOf(server, anyway);
  if (refusal !== null) return refusal;
  const { stuck, undo } = await server.services.handOver();
  // The pair may have changed while the services stopped.
  const found = refusalOf(server, anyway) ?? (await handOver(server, why, yields));
  if (found.kind !== 'done') await undo();
  else if (stuck.length > 0) return { ...found, stuckServices: stuck };
  return found;
}

const isStandbyPending = ({ state, peerState }: SwitchoverDeps['pair']): boolean =>
  state === 'ACTIVE' ? peerState !== 'PASSIVE' : state === 'PASSIVE_SYNC' && peerState === 'ACTIVE';

/** Returns null if the standby can take over now. */
function refusalOf({ profile, pair, status }: SwitchoverDeps, anyway: boolean): Report | null {
  if (pair.state !== 'ACTIVE' && pair.state !== 'PASSIVE')
    return refusedInThisState(whyNotYet(status.current()));
  const next = pair.state === 'PASSIVE' ? profile.server : otherServer(profile.server);
  const unmet = isStandbyPending(pair)
    ? { why: `it is ${pair.peerState}`, remedy: 'use `lockstep wait protected` to wait until it can' }
    : obstacleToSwitchover(pair, status.current(), anyway);
  if (unmet === undefined) return null;
  return refusedInThisState(
    `the ${next} could not take over: ${unmet.why}; ${unmet.remedy}. ${activeText({ profile, pair })}`,
  );
}

async function handOver(
  { profile, pair, status, clock }: SwitchoverDeps,
  why: string,
  yields: boolean,
): Promise<Report> {
  const { handoverTimeout, claimTimeout } = profile.timing;
  const startedAt = clock.now();
  const previous = pair.state;
  const isHere = previous === 'PASSIVE';
  const next = isHere ? profile.server : otherServer(profile.server);
  pair.requestSwitchover(why, yields);
  const takesClients = (): boolean => isActive({ profile, pair }, next);
  let hasLeft = false;
  let obstacle = '';
  const isBack = (): boolean => {
    hasLeft ||= pair.state !== previous;
    // Keeps the reason of the server that could not become active, whatever happened afterwards.
    const reported = isHere ? pair.context.why : pair.context.lastReport?.why;
    const state = isHere ? pair.state : pair.peerState;
    if (hasLeft && state === 'WAITING' && obstacle === '') obstacle = reported ?? '';
    return hasLeft && pair.state === previous;
  };
  await status.waitUntil(() => takesClients() || isBack(), handoverTimeout * 2 + claimTimeout);
  const clientsWaitedMs = Math.round(clock.now() - startedAt);
  if (takesClients()) return { kind: 'done', clientsWaitedMs, nowServing: next };
  const { lock, why: own } = status.current();
  return {
    kind: 'failed',
    code: 'LS_SWITCHOVER_FAILED',
    why: `the ${next} is not active after ${Math.round(clock.now() - startedAt)} ms${obstacle === '' ? '' : ` (${withLockLabels(lock, obstacle)})`}; this server is ${pair.state}: ${own}. ${activeText({ profile, pair })}`,
  };
}

function activeText({ profile: { server }, pair }: Pick<SwitchoverDeps, 'profile' | 'pair'>): string {
  if (serves(pair.state)) return `The ${server} is active`;
  if (pair.peerServes) return `The ${otherServer(server)} is active`;
  return pair.peerState === 'DEAD'
    ? `This server is not active, and can't reach the ${otherServer(server)}`
    : 'No server is active';
}

/** Returns what keeps the standby from becoming active while both servers are connected. */
function obstacleToSwitchover(
  { health, peerLacks, state }: SwitchoverDeps['pair'],
  { lock }: ReportedStatus,
  anyway: boolean,
): UnmetNeed | undefined {
  const [own, theirs] = [health.lacks, peerLacks ?? []];
  const [standby, active] = state === 'PASSIVE' ? [own, theirs] : [theirs, own];
  // If both find that the record is lost, they write it again (rule None).
  const share = health.at('share');
  const isRewritten = share !== null && isRecordLost(share) && theirs.some(({ why }) => why === share.why);
  const needsRelief = typeof lock.reliefFile === 'string' || active.some(({ need }) => need === 'lock');
  const toClaim = standby.find(({ need }) =>
    need === 'lock' ? needsRelief : NEEDED_TO_CLAIM.includes(need) && !(need === 'share' && isRewritten),
  );
  const forClients = anyway ? undefined : worseForClients(standby, active);
  return (
    toClaim ??
    (forClients && { ...forClients, remedy: `${forClients.remedy}. To switch over regardless, add --anyway` })
  );
}

/** Explains why this server can't switch over, if it is neither active with a standby nor the standby itself. */
function whyNotYet(own: ReportedStatus): string {
  const other = otherServer(own.server);
  const helpsToWait = assess({ primary: null, secondary: null, [own.server]: own }).step === 'wait';
  const todo = helpsToWait
    ? 'use `lockstep wait protected` to wait until it can'
    : '`lockstep` shows what to do';
  switch (own.state) {
    case 'STANDALONE':
      return `only this server is active, and the ${other} could not take over; ${todo}`;
    case 'ACTIVE_SYNC':
      return `the ${other} is not in sync yet; ${todo}`;
    case 'PASSIVE_SYNC':
      return `this server is not in sync yet; ${todo}`;
    default:
      return `this server is neither the active server nor the standby; \`lockstep status\` shows why`;
  }
}
