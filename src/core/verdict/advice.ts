/**
 * Decides what an operator should do now, for `lockstep`, the banner of the web console and `--nagios`. The verdict
 * covers the two servers. The advice adds what runs on them: forwards, queues, services, addresses and repositories, and
 * the state of their profiles.
 */
import { countWithNoun, otherServer, shellQuote, type ServerName } from '../../base/index.ts';
import type { ReplicationReport } from '../pair/index.ts';
import { certificateProblems, RENEW_CERTIFICATE, type CertificateReport } from './certificate-report.ts';
import { throttlingText } from './replication-text.ts';
import { collectsNothing, forwardText, type ForwardReport } from './forward-report.ts';
import type { PairVerdict } from './pair-verdict.ts';
import { profileProblems, type ProfileReport } from './profile-report.ts';
import {
  dropAccountText,
  isQueueReportFull,
  needsAttention,
  queueSeverity,
  queueText,
  type DropAccount,
  type MoreQueues,
  type QueueReport,
} from './queue-report.ts';
import { sortQueues } from './queue-order.ts';
import { salvageProblems, type SalvageReport } from './salvage-report.ts';
import { failingDiskText, type IntegrityReport } from './store-report.ts';

/** A monitor warns of a forward that has been stuck for this long. */
const STUCK_MS = 5 * 60_000;
/** Clients that are missing after a takeover are mentioned for this long. */
const RECENT_MS = 3_600_000;
const PROBLEMS_MAX = 10;

type Listed<T> = readonly Readonly<T>[] | undefined;

/** The part of a server's status that the advice needs. */
type Status = Readonly<{
  server: ServerName;
  state: string;
  peer?: Readonly<{ state: string; missedHeartbeats?: number | undefined; isStopped?: boolean | undefined }>;
  pairTime?: number | undefined;
  profile?: ProfileReport | undefined;
  replication?: ReplicationReport | undefined;
  certificate?: CertificateReport | undefined;
  amqpWaits?: string | undefined;
  ldap?: Readonly<{ state: string; why: string }> | undefined;
  clients?: number | undefined;
  lastTakeover?: Readonly<{ at: number; clientsBefore: number | null }> | undefined;
  salvage?: Listed<SalvageReport>;
  integrity?: IntegrityReport | undefined;
  forwards?: Listed<ForwardReport>;
  queues?: Listed<QueueReport>;
  moreQueues?: MoreQueues | undefined;
  dropAccounts?: Listed<DropAccount>;
  services?: Listed<{ name: string; state: string; why: string }>;
  addresses?: Listed<{ address: string; is: string; why: string }>;
  repositories?: Listed<{ name: string; state: string; text: string }>;
}>;

export type AdviceInput = Readonly<Record<ServerName, Status | null>> &
  Readonly<{
    verdict: Pick<PairVerdict, 'word' | 'todo'>;
    now: number;
    /** The server that uses another `pair.secret` than the caller. */
    stranger?: ServerName | undefined;
    /** The server that was forced to be active, if the event log shows no `salvage` since. */
    forced?: ServerName | undefined;
  }>;

export type Advice = Readonly<{
  /** One sentence each. A loss of contact comes first, then those that cause the warning. */
  problems: readonly string[];
  todo: string;
  /** A monitor should warn, even if the pair is protected. */
  isWarning: boolean;
}>;

type Problem = Readonly<{
  /** The command that shows more. */
  command: `${'forward' | 'queue' | 'service' | 'repository'} list` | 'doctor' | 'status';
  text: string;
  isWarning?: boolean;
}>;

export function adviceFor(input: AdviceInput): Advice {
  const { primary, secondary, now } = input;
  const all = [primary, secondary]
    .flatMap((status) => (status === null ? [] : problemsOf(status, now)))
    .sort((a, b) => Number(b.isWarning === true) - Number(a.isWarning === true));
  const missing = salvageProblems([primary, secondary]);
  const expiring = certificateProblems([primary, secondary], now);
  const isWarning = all[0]?.isWarning === true || missing.length + expiring.length > 0;
  const more =
    all.length + (primary?.moreQueues?.problems ?? 0) + (secondary?.moreQueues?.problems ?? 0) - PROBLEMS_MAX;
  const lostContacts = [primary, secondary].flatMap((status) => lostContactTexts(status, input.verdict.word));
  return {
    problems: [
      ...lostContacts,
      ...missing.map(({ text }) => text),
      ...expiring,
      ...all.slice(0, PROBLEMS_MAX).map(({ text }) => text),
      ...(more > 0 ? [`And ${more} more.`] : []),
      ...profileProblems([primary, secondary]).map(({ text }) => text),
    ],
    todo: lostContacts.length > 0 ? 'check again in a few seconds.' : todoOf(input, all, isWarning),
    isWarning,
  };
}

/**
 * Describes a loss of contact that the verdict does not show yet. It is no warning, because the other server may
 * answer before `peerTimeout`.
 */
function lostContactTexts(status: Status | null, word: PairVerdict['word']): string[] {
  if (status?.peer === undefined) return [];
  const { server, peer } = status;
  const other = otherServer(server);
  if (peer.missedHeartbeats !== undefined)
    return [`The ${server} has missed ${peer.missedHeartbeats} heartbeats of the ${other}.`];
  // The web console shows a new verdict only after a second.
  if (word !== 'PROTECTED' || peer.state !== 'DEAD') return [];
  return [
    peer.isStopped === true
      ? `The ${other} was stopped.`
      : `The ${server} has lost contact with the ${other}.`,
  ];
}

function todoOf(
  { verdict, stranger, forced, primary, secondary, now }: AdviceInput,
  problems: readonly Problem[],
  isWarning: boolean,
): string {
  if (stranger !== undefined) return wrongSecretAdvice(stranger);
  const lists = [...new Set(problems.map(({ command }) => `lockstep ${command}`))].join(' and ');
  const [salvage] = salvageProblems([primary, secondary]);
  if (verdict.word !== 'PROTECTED') {
    const missing = [primary, secondary].map((status) => missingClientsAdvice(status, now)).join('');
    const todo =
      isWarning || missing !== '' ? missing + verdict.todo.replace('This is not urgent. ', '') : verdict.todo;
    const all = salvage === undefined ? todo : `${todo} Then ${salvage.todo}.`;
    return lists === '' ? all : `${all} Also check ${lists}.`;
  }
  if (salvage !== undefined) return `${salvage.todo}.`;
  if (forced !== undefined)
    return `check what the pair has been missing since the ${forced} was forced to be active: run lockstep salvage list on the machine of the ${otherServer(forced)}.`;
  const [profile] = profileProblems([primary, secondary]);
  const next = certificateProblems([primary, secondary], now).length > 0 ? RENEW_CERTIFICATE : profile?.todo;
  if (next !== undefined) return `${next}.${lists === '' ? '' : ` Also check ${lists}.`}`;
  return lists === '' ? 'nothing.' : `fix that, then check ${lists}.`;
}

/** Empty unless the active server has fewer clients than the other one had before a recent takeover. */
function missingClientsAdvice(status: Status | null, now: number): string {
  if (status?.lastTakeover === undefined || now - status.lastTakeover.at > RECENT_MS) return '';
  const missing = (status.lastTakeover.clientsBefore ?? 0) - (status.clients ?? Infinity);
  if (missing <= 0) return '';
  const addresses = status.addresses?.length ? 'uses the floating address, or has that' : 'has the address';
  // Only the numbers are known, and a client may have come back and finished.
  return `${countWithNoun(missing, 'client fewer is', 'fewer clients are')} connected than before the takeover. Unless you expect that, check that every client ${addresses} of the ${status.server}. `;
}

/** Explains what to do if a server has another secret than the profile. */
export const wrongSecretAdvice = (name: ServerName): string =>
  `The ${name} has a different pair.secret from the profile here. Write the same secret to both profiles, on both machines. Then run systemctl restart lockstep on the machine whose server still uses the old one.`;

function problemsOf(status: Status, now: number): Problem[] {
  const { server, services = [], addresses = [], repositories = [], forwards = [], queues = [] } = status;
  // The caller's clock may differ from that of the pair.
  const time = status.pairTime ?? now;
  // The standby has the same queues, but no readers.
  const isActive = /^(ACTIVE|ACTIVE_SYNC|STANDALONE)$/.test(status.state);
  return [
    ...diskProblem(status, now),
    ...ldapProblem(status),
    ...services
      .filter(({ state }) => state === 'failed' || state === 'stuck')
      .map(({ name, state, why }): Problem => ({
        command: 'service list',
        text: `Service ${name} ${state === 'stuck' ? "can't be stopped" : 'failed'} on the ${server}: ${why}.`,
      })),
    ...addresses
      .filter(({ why }) => why !== '')
      .map(({ address, is, why }): Problem => ({
        command: 'doctor',
        text: `Address ${address} on the ${server}: ${why}.`,
        isWarning: is !== 'here',
      })),
    ...repositories
      .filter(({ state }) => state === 'stopped')
      .map(({ name, text }): Problem => ({
        command: 'repository list',
        text: `Repository ${name} on the ${server} ${text}.`,
      })),
    ...forwards.flatMap(({ name, unreachable }): Problem[] =>
      unreachable === null
        ? []
        : [
            {
              command: 'forward list',
              text: `The ${server} could not take over forward ${name}: ${unreachable}.`,
            },
          ],
    ),
    ...amqpProblem(status),
    ...throttlingProblem(status),
    ...(isActive ? forwards.flatMap((forward) => forwardProblem(forward, time)) : []),
    ...(isActive ? queueProblems(queues, time) : []),
    ...(isActive ? (status.dropAccounts ?? []).flatMap((account) => accountProblem(account, time)) : []),
  ];
}

function diskProblem({ server, integrity }: Status, now: number): Problem[] {
  const text = failingDiskText(server, integrity?.repairs ?? [], now);
  return text === null ? [] : [{ command: 'status', text, isWarning: true }];
}

function throttlingProblem({ replication }: Status): Problem[] {
  const text = throttlingText(replication);
  return text === null
    ? []
    : [{ command: 'doctor', text: `Producers are ${text}. This load needs a faster line.` }];
}

const ldapProblem = ({ server, ldap }: Status): Problem[] =>
  ldap === undefined || ldap.state === 'up'
    ? []
    : [
        {
          command: 'doctor',
          text: `LDAP is ${ldap.state} for the ${server}: ${ldap.why}.`,
          isWarning: ldap.state === 'down',
        },
      ];

const amqpProblem = ({ server, amqpWaits }: Status): Problem[] =>
  amqpWaits === undefined
    ? []
    : [
        {
          command: 'status',
          text: `AMQP clients are not served yet: ${amqpWaits.replace('the other server', `the ${otherServer(server)}`)}.`,
          isWarning: true,
        },
      ];

function forwardProblem(forward: ForwardReport, now: number): Problem[] {
  const { name, state, since, aside, missing, todo } = forward;
  const isStuck = state === 'waits' || state === 'stopped';
  // For example, it sends, but a subscription was refused.
  const runsInPart = state === 'runs' && todo !== '';
  const isWarning =
    collectsNothing(forward) ||
    isQueueReportFull(forward) ||
    runsInPart ||
    (isStuck && now - since >= STUCK_MS);
  const isProblem =
    isStuck || state === 'leftOver' || aside > 0 || missing !== undefined || needsAttention(forward, now);
  return isWarning || isProblem
    ? [{ command: 'forward list', text: `Forward ${name}: ${forwardText(forward, now)}.`, isWarning }]
    : [];
}

/** The worst first, because only a few problems are shown. */
function queueProblems(queues: readonly QueueReport[], now: number): Problem[] {
  const affected = queues.filter((queue) => queueSeverity(queue, now) > 0);
  return sortQueues(affected, 'worst', now).flatMap((queue) => queueProblem(queue, now));
}

function queueProblem(queue: QueueReport, now: number): Problem[] {
  const severity = queueSeverity(queue, now);
  const text = `Queue ${shellQuote(queue.name)}: ${queueText(queue)}.`;
  return [{ command: 'queue list', text, isWarning: severity === 2 }];
}

const accountProblem = (account: DropAccount, now: number): Problem[] =>
  needsAttention(account, now) ? [{ command: 'status', text: `In ${dropAccountText(account)}.` }] : [];
