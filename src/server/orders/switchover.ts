/** Switches over to the other server. Services stop first. Source: PROTOCOL.md §3. */
import * as z from 'zod';
import { report, serverName } from '../../admin/index.ts';
import {
  inOwnWords,
  NEEDED_TO_CLAIM,
  otherServer,
  type ServerName,
  type StateName,
} from '../../core/pair/index.ts';
import type { ServerParts } from '../parts.ts';
import { done, order, reason, refusedNow } from './order.ts';

const answers = report({
  clientsWaitedMs: z.number(),
  nowServing: serverName,
  stuckServices: z.array(z.string()).readonly().optional(),
});
type Report = z.infer<typeof answers>;

export const switchoverOrder = order({
  role: 'run',
  meaning: 'Makes the other server active. Either server accepts this.',
  takes: reason.extend({
    to: serverName
      .optional()
      .describe('The server that should be active. If it is already, nothing is done.'),
  }),
  answers,
  event: ({ why }) => ({ order: 'switchover', why }),
  act: (server, { why, to }) => {
    if (to === undefined) return switchover(server, why);
    if (isActive(server, to)) return done({ clientsWaitedMs: 0, nowServing: to });
    // A second click, just after the first one, must not move the clients back.
    const leadsAway = server.pair.state === (to === server.profile.server ? 'ACTIVE' : 'PASSIVE');
    return leadsAway
      ? refusedNow(`the ${to} is active, but does not accept clients yet; try again in a moment`)
      : switchover(server, why);
  },
});

const isActive = ({ profile, pair }: Pick<Parts, 'profile' | 'pair'>, server: ServerName): boolean =>
  server === profile.server ? pair.takesClients : (pair.peerTakesClients ?? pair.peerServes);

/**
 * How long the other server may be active without accepting clients. Applies if it does not report whether it
 * accepts them.
 */
const SETTLING_MS = 1_000;

type Parts = Pick<ServerParts, 'profile' | 'pair' | 'services' | 'standing' | 'clock'>;

/** Also runs switchovers that the pair starts automatically. */
export async function switchover(server: Parts, why: string): Promise<Report> {
  const { stuck, undo } = await server.services.makeWay();
  const found = await handedOver(server, why);
  if (found.kind !== 'done') await undo();
  else if (stuck.length > 0) return { ...found, stuckServices: stuck };
  return found;
}

async function handedOver({ profile, pair, standing, clock }: Parts, why: string): Promise<Report> {
  const { handoverTimeout, claimTimeout } = profile.timing;
  const began = clock.now();
  const former = pair.state;
  const isHere = former === 'PASSIVE';
  const next = isHere ? profile.server : otherServer(profile.server);
  if (former !== 'ACTIVE' && !isHere) return refusedNow(whyNotYet(former, otherServer(profile.server)));
  const lack = (isHere ? pair.looks.lacks : (pair.peerLacks ?? [])).find(({ need }) =>
    NEEDED_TO_CLAIM.includes(need),
  );
  if (lack !== undefined) return refusedNow(`the ${next} could not take over: ${lack.why}; ${lack.remedy}`);
  pair.askSwitchover(why);
  const takesClients = (): boolean => isActive({ profile, pair }, next);
  let hasLeft = false;
  let obstacle = '';
  const isBack = (): boolean => {
    hasLeft ||= pair.state !== former;
    // Keeps the reason of the server that could not become active, whatever happened afterwards.
    const told = isHere ? pair.memory.why : pair.memory.lastReport?.why;
    const state = isHere ? pair.state : pair.peerState;
    if (hasLeft && state === 'WAITING' && obstacle === '') obstacle = told ?? '';
    return hasLeft && pair.state === former;
  };
  await standing.until(() => takesClients() || isBack(), handoverTimeout * 2 + claimTimeout);
  const clientsWaitedMs = Math.round(clock.now() - began);
  // An older server does not report whether it accepts clients. If it can't, it stops immediately and is no longer
  // active a moment later.
  if (takesClients() && !isHere && pair.peerTakesClients === null)
    await standing.until(() => !pair.peerServes, SETTLING_MS);
  if (takesClients()) return { kind: 'done', clientsWaitedMs, nowServing: next };
  const { lock, why: own } = standing.now();
  return {
    kind: 'failed',
    code: 'LS_SWITCHOVER_FAILED',
    why: `the ${next} is not active after ${Math.round(clock.now() - began)} ms${obstacle === '' ? '' : ` (${inOwnWords(lock, obstacle)})`}; this server is ${pair.state}: ${own}`,
  };
}

/** Explains why this server can't switch over, if it is neither active with a standby nor the standby itself. */
function whyNotYet(state: StateName, other: ServerName): string {
  const todo = 'use `lockstep wait protected` to wait until it can';
  switch (state) {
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
