/**
 * The list of open problems, from the statuses of both servers. The terminal, the web console, the API, the metrics and
 * alerts all read it. Source: docs/operate/problems.md.
 */
import { countWithNoun, otherServer, asSentence, type ServerName } from '../../base/index.ts';
import type { ReplicationReport } from '../pair/index.ts';
import { certificateProblem, type CertificateReport } from './certificate-report.ts';
import type { ForwardReport } from './forward-report.ts';
import { dropProblems, forwardProblem, queueProblems } from './message-problems.ts';
import type { PairVerdict } from './pair-verdict.ts';
import type { FoundProblem, Problem } from './problem.ts';
import { profileProblems, type ProfileReport } from './profile-report.ts';
import type { DropAccount, MoreQueues, QueueReport } from './queue-report.ts';
import { throttlingText } from './replication-text.ts';
import { salvageProblems, type SalvageReport } from './salvage-report.ts';
import { frequentRepairsText, type IntegrityReport } from './store-report.ts';

type Listed<T> = readonly Readonly<T>[] | undefined;

/** The part of a server's status that shows its problems. */
export type ProblemStatus = Readonly<{
  server: ServerName;
  state: string;
  version?: string;
  peer?: Readonly<{ state: string; missedHeartbeats?: number | undefined; isStopped?: boolean | undefined }>;
  problemsSince?: Readonly<Record<string, number>> | undefined;
  pairTime?: number | undefined;
  profile?: ProfileReport | undefined;
  replication?: ReplicationReport | undefined;
  certificate?: CertificateReport | undefined;
  amqpWaits?: string | undefined;
  blockedClients?: Listed<{ clientId: string; why: string }>;
  unsentAlerts?: Listed<{ trigger: string; why: string }>;
  listeners?: Listed<{ name: string }>;
  ldap?: Readonly<{ state: string; why: string }> | undefined;
  clients?: number | undefined;
  lastTakeover?: Readonly<{ at: number; clientsBefore: number | null }> | undefined;
  salvage?: Listed<SalvageReport>;
  integrity?: IntegrityReport | undefined;
  forwards?: Listed<ForwardReport>;
  queues?: Listed<QueueReport>;
  moreQueues?: MoreQueues | undefined;
  dropAccounts?: Listed<DropAccount>;
  services?: Listed<{ name: string; state: string; why: string; since?: number }>;
  addresses?: Listed<{ address: string; is: string; why: string }>;
  repositories?: Listed<{ name: string; state: string; text: string }>;
}>;

type Statuses = Readonly<Record<ServerName, ProblemStatus | null>>;

export const FLOW_WORDS = ['MOVING', 'STUCK', 'STOPPED', 'UNKNOWN'] as const;
export const PAIR_SUBJECT = 'The pair';

export type OpenProblems = Readonly<{
  /** Whether messages are moving. */
  flow: Readonly<{ word: (typeof FLOW_WORDS)[number]; means: string }>;
  /** The worst first. */
  problems: readonly Problem[];
  /** Number of queues with problems that a short status leaves out. */
  more: number;
}>;

export function openProblems(
  pair: Statuses &
    Readonly<{ verdict: Pick<PairVerdict, 'word' | 'why' | 'todo'> & Readonly<{ since?: number }> }>,
  now: number,
): OpenProblems {
  const { word, why, todo, since = now } = pair.verdict;
  const ofPair: FoundProblem[] =
    word === 'PROTECTED'
      ? []
      : [
          {
            subject: PAIR_SUBJECT,
            area: 'pair',
            severity: word === 'DOWN' || word === 'NO ANSWER' ? 'critical' : 'warning',
            since,
            text: `${word}: ${why}`,
            todo,
          },
        ];
  const both = [pair.primary, pair.secondary];
  const problems = [...ofPair, ...findProblems(pair, now)]
    .map(({ detail: _, isUrgent: __, ...found }): Problem => ({
      name: '',
      server: null,
      severity: 'warning',
      command: '',
      holdsMessages: false,
      ...found,
      since: Math.min(found.since ?? now, ...both.map((one) => one?.problemsSince?.[found.subject] ?? now)),
      text: asSentence(found.text),
      todo: asSentence(found.todo),
    }))
    .sort((a, b) => rankOf(b) - rankOf(a));
  const more = unlistedProblems(pair);
  return { flow: flowOf(word, both.some(isActive), problems, more), problems, more };
}

const rankOf = ({ subject, severity, holdsMessages }: Problem): number =>
  4 * Number(severity === 'critical') + 2 * Number(subject === PAIR_SUBJECT) + Number(holdsMessages);

export const unlistedProblems = ({ primary, secondary }: Statuses): number =>
  (primary?.moreQueues?.problems ?? 0) + (secondary?.moreQueues?.problems ?? 0);

const isActive = (status: ProblemStatus | null): boolean =>
  /^(ACTIVE|ACTIVE_SYNC|STANDALONE)$/.test(status?.state ?? '');

function flowOf(
  word: PairVerdict['word'],
  isKnown: boolean,
  problems: readonly Problem[],
  more: number,
): OpenProblems['flow'] {
  if (word === 'DOWN') return { word: 'STOPPED', means: 'Messages wait until the pair is in service again.' };
  if (!isKnown)
    return { word: 'UNKNOWN', means: 'Only the active server knows whether messages are moving.' };
  const places = (['queue', 'forward'] as const).flatMap((area) => {
    const { length } = problems.filter((one) => one.area === area && one.holdsMessages);
    return length === 0 ? [] : [countWithNoun(length, area)];
  });
  return places.length === 0
    ? { word: 'MOVING', means: 'No queue or forward is holding up messages.' }
    : {
        word: 'STUCK',
        means: `Messages are held up in ${more > 0 ? 'at least ' : ''}${places.join(' and ')}.`,
      };
}

/** Returns all problems but the verdict itself. */
export function findProblems({ primary, secondary }: Statuses, now: number): FoundProblem[] {
  const both = [primary, secondary].filter((status) => status !== null);
  // The standby has the same queues, but no consumers.
  const active = both.find(isActive);
  // The caller's clock may differ from that of the pair.
  const { forwards = [], queues = [], dropAccounts = [], pairTime = now } = active ?? {};
  return [
    ...salvageProblems(both),
    ...both.flatMap((status) =>
      [...machineProblems(status, now), ...programProblems(status)].map((found) => ({
        ...found,
        server: status.server,
        subject: `${found.subject} on the ${status.server}`,
      })),
    ),
    ...forwards.flatMap((forward) => forwardProblem(forward, pairTime)),
    ...queueProblems(queues, pairTime),
    ...dropProblems(dropAccounts, pairTime),
    ...clientProblems(
      active,
      both.find((one) => one !== active),
    ),
    ...profileProblems(both).map(({ subject, text, todo }) => ({
      area: 'profile' as const,
      subject,
      text,
      todo,
    })),
  ];
}

function* clientProblems(active?: ProblemStatus, standby?: ProblemStatus): Generator<FoundProblem> {
  const [blocked, ...others] = active?.blockedClients ?? [];
  if (blocked !== undefined)
    yield {
      subject: 'Blocked clients',
      area: 'queue',
      text: `the server reads nothing more from ${JSON.stringify(blocked.clientId)}${others.length > 0 ? ' and others' : ''}: ${blocked.why}`,
      todo: 'make space for their messages',
      command: 'lockstep queue list',
    };
  // The comparison of profiles skips keys that the other server's release doesn't know.
  if (active?.profile !== undefined || standby?.profile !== undefined || standby?.listeners === undefined)
    return;
  const names = new Set(standby.listeners.map(({ name }) => name));
  const missing = active?.listeners?.find(({ name }) => !names.has(name));
  if (missing !== undefined && standby.version !== active?.version)
    yield {
      subject: 'Listeners',
      area: 'profile',
      text: `the ${standby.server} has no listener ${missing.name}, so its clients can't fail over`,
      todo: `upgrade the ${standby.server}, and turn on that listener`,
    };
}

function* machineProblems(
  { server, certificate, integrity, ldap, amqpWaits, replication }: ProblemStatus,
  now: number,
): Generator<FoundProblem> {
  yield* certificateProblem(server, certificate, now);
  const repairs = frequentRepairsText(server, integrity?.repairs ?? [], now);
  if (repairs !== null)
    yield {
      subject: 'Disk',
      area: 'store',
      text: repairs,
      todo: 'replace its disk',
      detail: `${repairs} Replace its disk.`,
      command: 'lockstep status',
      isUrgent: true,
    };
  if (ldap !== undefined && ldap.state !== 'up')
    yield {
      subject: 'Directory',
      area: 'directory',
      severity: ldap.state === 'down' ? 'critical' : 'warning',
      text: `LDAP is ${ldap.state} for the ${server}: ${ldap.why}.`,
      todo: 'check the LDAP servers, and the network to them',
      command: 'lockstep doctor',
      isUrgent: ldap.state === 'down',
    };
  if (amqpWaits !== undefined)
    yield {
      subject: 'AMQP',
      area: 'pair',
      severity: 'critical',
      text: `AMQP clients are not served yet: ${amqpWaits.replace('the other server', `the ${otherServer(server)}`)}.`,
      todo: `start or upgrade the ${otherServer(server)}`,
      command: 'lockstep status',
      isUrgent: true,
    };
  const throttling = throttlingText(replication);
  if (throttling !== null)
    yield {
      subject: 'Backchannel',
      area: 'pair',
      text: `producers are ${throttling}`,
      todo: 'use a faster line for this load',
      detail: `Producers are ${throttling}. This load needs a faster line.`,
      command: 'lockstep doctor',
    };
}

function* programProblems({
  server,
  services = [],
  addresses = [],
  repositories = [],
  forwards = [],
  unsentAlerts = [],
}: ProblemStatus): Generator<FoundProblem> {
  for (const { trigger, why } of unsentAlerts)
    yield {
      subject: `Trigger ${trigger}`,
      area: 'alert',
      text: `its alert can't be sent: ${why}`,
      todo: 'check its recipient, and the settings for it on that server',
      detail: `The ${server} can't send an alert of trigger ${trigger}: ${why}.`,
      command: 'lockstep trigger list',
    };
  for (const { name, state, why, since } of services) {
    if (state !== 'failed' && state !== 'stuck') continue;
    const [what, todo] =
      state === 'stuck'
        ? ["can't be stopped", 'end its processes on that machine']
        : ['failed', 'fix the cause, then start the service'];
    yield {
      subject: `Service ${name}`,
      area: 'service',
      name,
      ...(since && { since }),
      text: `it ${what}: ${why}`,
      todo,
      detail: `Service ${name} ${what} on the ${server}: ${why}.`,
      command: 'lockstep service list',
    };
  }
  for (const { address, is, why } of addresses)
    if (why !== '')
      yield {
        subject: `Address ${address}`,
        area: 'address',
        name: address,
        text: why,
        todo: "check that machine's network and permissions",
        detail: `Address ${address} on the ${server}: ${why}.`,
        command: 'lockstep doctor',
        isUrgent: is !== 'here',
      };
  for (const { name, state, text } of repositories)
    if (state === 'stopped')
      yield {
        subject: `Repository ${name}`,
        area: 'repository',
        name,
        text: `it ${text}`,
        todo: 'fix the cause, then resume the repository',
        detail: `Repository ${name} on the ${server} ${text}.`,
        command: 'lockstep repository list',
      };
  for (const { name, unreachable } of forwards)
    if (unreachable !== null)
      yield {
        subject: `Forward ${name}`,
        area: 'forward',
        name,
        text: `The ${server} could not take over forward ${name}: ${unreachable}.`,
        todo: 'check the connection from that machine to the other system',
        command: 'lockstep forward list',
      };
}
