/** Finds the facts that are problems in the statuses of both servers. It reads no text. */
import {
  isProblemCause,
  otherServer,
  SERVERS,
  type ServerName,
  type MemoryUse,
  type MemoryReport,
} from '../../base/index.ts';
import { NEEDED_BY_CLIENTS, serves } from '../pair/index.ts';
import { backlogFacts, type BacklogReport } from './backlog-report.ts';
import { branchFacts, type BranchReport } from './branch-report.ts';
import { forwardFindings, type ForwardReport } from './forward-report.ts';
import { limitFacts, type LimitReport } from './limit-problem.ts';
import { PARTIAL_OUTAGES } from './outage.ts';
import type { PairVerdict } from './pair-verdict.ts';
import type {
  CertificateReport,
  ChangedFile,
  FailedCheck,
  PairFact,
  ProblemFact,
  ServerFact,
  Unready,
  WaitingProducer,
} from './problem.ts';
import { profileFacts, type ProfileReport } from './profile-report.ts';
import { sortQueues } from './queue-order.ts';
import {
  hasRecentDrops,
  queueCauses,
  queueSeverity,
  type DropAccount,
  type MoreQueues,
  type QueueReport,
} from './queue-report.ts';
import type { ReportedStatus } from './reported-status.ts';
import { lossFacts, type Losses } from './salvage-report.ts';
import { sessionQueueFacts, type SessionQueuesReport } from './session-queues.ts';
import { frequentRepairs, type IntegrityReport } from './store-report.ts';
import { unmetNeedsOf, unmetNeedsOfPeer } from './unmet-needs.ts';
import type { UpgradeReport } from './upgrade-report.ts';

type Listed<T> = readonly Readonly<T>[] | undefined;

/** The part of a server's status that shows its problems. */
export type ProblemStatus = ReportedStatus &
  Losses &
  Readonly<{
    version?: string;
    problemsSince?: Readonly<Record<string, number>> | undefined;
    pairTime?: number | undefined;
    profile?: ProfileReport | undefined;
    certificate?: CertificateReport | undefined;
    limits?: Listed<LimitReport>;
    xaBranches?: BranchReport | undefined;
    changedCertificate?: ChangedFile | undefined;
    failedChecks?: Listed<FailedCheck>;
    unready?: Listed<Unready>;
    blockedClients?: Listed<{ clientId: string; why: string }>;
    deniedPublishers?: Listed<{ clientId: string; user: string | null; topic: string }>;
    clientMemory?: MemoryUse | undefined;
    memory?: MemoryReport | undefined;
    waitingProducers?: Listed<WaitingProducer>;
    unsentAlerts?: Listed<{ trigger: string; why: string }>;
    listeners?: Listed<{ name: string }>;
    ldap?: Readonly<{ state: string; why: string; isLate?: boolean | undefined }> | undefined;
    clients?: number | undefined;
    lastTakeover?: Readonly<{ at: number; clientsBefore: number | null }> | undefined;
    integrity?: IntegrityReport | undefined;
    forwards?: Listed<ForwardReport>;
    queues?: Listed<QueueReport>;
    moreQueues?: MoreQueues | undefined;
    dropAccounts?: Listed<DropAccount>;
    sessionQueues?: SessionQueuesReport | undefined;
    backlogs?: Listed<BacklogReport>;
    moreBacklogs?: number | undefined;
    upgrade?: UpgradeReport | undefined;
    services?: Listed<{
      name: string;
      state: string;
      why: string;
      since?: number;
      missingSince?: number | undefined;
      isBlocked?: boolean | undefined;
    }>;
    registryFailure?: string | undefined;
    addresses?: Listed<{ address: string; is: string; why: string }>;
    repositories?: Listed<{ name: string; state: string; text: string }>;
  }>;

export type Statuses = Readonly<Record<ServerName, ProblemStatus | null>>;
export type DatedVerdict = Pick<PairVerdict, 'word' | 'why' | 'todo'> & Readonly<{ since?: number }>;

const CERTIFICATE_WARNING_MS = 30 * 86_400_000;

const VERDICT_CAUSES = {
  DOWN: 'down',
  'NO ANSWER': 'noAnswer',
  ALONE: 'alone',
  'AT RISK': 'atRisk',
  'CATCHING UP': 'catchingUp',
} as const;

/** Every verdict names these if they are not met. */
const ALWAYS_EXPLAINED: readonly string[] = ['integrity', 'copy'];

/** Returns the verdict unless it is PROTECTED, and what each server is missing. */
export function pairFacts(pair: Statuses, { word, why, todo, since }: DatedVerdict, now: number): PairFact[] {
  if (word === 'PROTECTED') return [];
  const own = activeIn(pair) ?? pair.primary ?? pair.secondary;
  const ofVerdict = { cause: VERDICT_CAUSES[word], why, todo, since: since ?? now };
  if (own === null || word === 'DOWN') return [ofVerdict];
  const active = serves(own.state) ? own.server : otherServer(own.server);
  const ofNeeds = SERVERS.flatMap((of) =>
    (of === own.server ? unmetNeedsOf(own) : unmetNeedsOfPeer(own, pair[of])).map((unmet): PairFact => {
      const cause = causeOfNeed(unmet.need, of === active, own.inSync.includes(of));
      const isOutage = cause === 'diskFull' || (cause === 'unreachable' && unmet.need in PARTIAL_OUTAGES);
      const isExplained = word === 'AT RISK' || isOutage || ALWAYS_EXPLAINED.includes(unmet.need);
      return { cause, of, isExplained, ...unmet };
    }),
  );
  return [ofVerdict, ...ofNeeds];
}

function causeOfNeed(need: string, isActive: boolean, isInSync: boolean) {
  if (need === 'room') return isActive || isInSync ? 'diskFull' : 'unmetNeed';
  if (need === 'acknowledgements') return 'notCommitting';
  // Without one of these, the server still serves most of its queues and clients.
  const isPartial = ['integrity', 'networks', 'listeners'].includes(need);
  const isOutage = isActive && !isPartial && NEEDED_BY_CLIENTS.includes(need);
  return isOutage ? 'unreachable' : 'unmetNeed';
}

export const activeIn = ({ primary, secondary }: Statuses): ProblemStatus | undefined =>
  [primary, secondary].find((one) => one !== null && serves(one.state)) ?? undefined;

/** Returns all other facts. */
export function* problemFacts(pair: Statuses, now: number): Generator<ProblemFact> {
  const both = [pair.primary, pair.secondary].filter((status) => status !== null);
  // The standby has the same queues, but no consumers.
  const active = activeIn(pair);
  yield* lossFacts(both);
  for (const status of both) {
    yield* machineFacts(status, now);
    yield* programFacts(status);
  }
  yield* missingServices(both);
  // The caller's clock may differ from that of the pair.
  if (active !== undefined) yield* messageFacts(active, active.pairTime ?? now);
  if (active !== undefined) yield* missingListener(active, pair[otherServer(active.server)]);
  if (active !== undefined) yield* memoryFacts(active);
  yield* backlogFacts(active?.backlogs);
  // The problem of a backlog says more about the longest sessions.
  if (!active?.backlogs?.some(({ kind }) => kind === 'session'))
    yield* sessionQueueFacts(active?.sessionQueues);
  yield* limitFacts(active?.limits);
  yield* branchFacts(active?.xaBranches, active?.pairTime ?? now);
  yield* profileFacts(both);
  // The last release reports none.
  const upgrade = active?.upgrade ?? both.find((status) => status.upgrade !== undefined)?.upgrade;
  if (upgrade !== undefined) yield { cause: 'upgradeUnfinished', upgrade };
}

function* memoryFacts({ server, memory }: ProblemStatus): Generator<ProblemFact> {
  if (memory === undefined) return;
  const { state, alarm, limit } = memory;
  if (alarm !== undefined && alarm.recent !== 'off')
    yield { cause: alarm.recent === 'pausing' ? 'memoryAlarm' : 'memoryDisconnects', alarm, limit };
  if (state.level === 'ample') return;
  const limitedBy = state.isStandbyLimit ? otherServer(server) : server;
  yield { cause: state.level === 'full' ? 'memoryFull' : 'memoryScarce', state, limitedBy };
}

function* messageFacts(active: ProblemStatus, now: number): Generator<ProblemFact> {
  const {
    forwards = [],
    queues = [],
    dropAccounts = [],
    waitingProducers = [],
    blockedClients = [],
    deniedPublishers = [],
  } = active;
  for (const forward of forwards)
    for (const cause of forwardFindings(forward, now))
      if (isProblemCause(cause)) yield { cause, forward, now };
  const affected = queues.filter((queue) => queueSeverity(queue, now) > 0);
  for (const queue of sortQueues(affected, 'worst', now))
    for (const cause of queueCauses(queue, now)) yield { cause, queue };
  for (const first of waitingProducers) {
    const same = waitingProducers.filter(({ address }) => address === first.address);
    if (same[0] === first) yield { cause: 'producerWaits', first, count: same.length };
  }
  for (const account of dropAccounts)
    if (hasRecentDrops(account, now)) yield { cause: 'droppedUnnamed', account };
  const [blocked] = blockedClients;
  if (blocked !== undefined) yield { cause: 'clientsNotRead', count: blockedClients.length, ...blocked };
  const [denied] = deniedPublishers;
  if (denied !== undefined) yield { cause: 'publishDenied', count: deniedPublishers.length, ...denied };
  const use = active.clientMemory;
  // From about half on, the server stops reading.
  if (use !== undefined && use.bytes >= 0.45 * use.bytesMax) yield { cause: 'clientMemory', use };
}

/** The comparison of profiles skips keys that the other server's release doesn't know. */
function* missingListener(active: ProblemStatus, standby: ProblemStatus | null): Generator<ProblemFact> {
  if (active.profile !== undefined || standby?.profile !== undefined || standby?.listeners === undefined)
    return;
  const names = new Set(standby.listeners.map(({ name }) => name));
  const missing = active.listeners?.find(({ name }) => !names.has(name));
  if (missing !== undefined && standby.version !== active.version)
    yield { cause: 'listenerMissing', standby: standby.server, listener: missing.name };
}

function* machineFacts(status: ProblemStatus, now: number): Generator<ServerFact> {
  const { server, certificate, integrity, ldap, replication, rivalPeers, slowWriteMs } = status;
  if (certificate !== undefined && certificate.until < now)
    yield { cause: 'certificateExpired', server, ...certificate };
  if (certificate !== undefined && certificate.until - now <= CERTIFICATE_WARNING_MS)
    yield { cause: 'certificateExpires', server, ...certificate };
  if (status.changedCertificate !== undefined)
    yield { cause: 'certificateChanged', server, ...status.changedCertificate };
  for (const check of status.failedChecks ?? []) yield { cause: 'checkFailed', server, ...check };
  if (slowWriteMs !== undefined) yield { cause: 'slowDisk', server, writeMs: slowWriteMs };
  if (integrity !== undefined && frequentRepairs(integrity.repairs, now) > 0)
    yield { cause: 'frequentRepairs', server, repairs: integrity.repairs, now };
  if (ldap !== undefined && ldap.state !== 'up') {
    const cause = ldap.state === 'down' ? 'ldapDown' : ldap.isLate === true ? 'ldapLate' : 'ldapDegraded';
    yield { cause, server, why: ldap.why };
  }
  if (replication?.isThrottling === true) yield { cause: 'slowLine', server, replication };
  if (rivalPeers !== undefined) yield { cause: 'rivalPeer', server, addresses: rivalPeers };
}

function* programFacts(status: ProblemStatus): Generator<ServerFact> {
  const {
    server,
    services = [],
    addresses = [],
    repositories = [],
    forwards = [],
    unsentAlerts = [],
  } = status;
  for (const { trigger, why } of unsentAlerts) yield { cause: 'alertUnsent', server, name: trigger, why };
  // Forwards have this in their own status.
  for (const { area, name, why } of status.unready ?? [])
    if (area === 'service' || area === 'trigger') yield { cause: `${area}Unready`, server, name, why };
  if (status.registryFailure !== undefined)
    yield { cause: 'registryDown', server, why: status.registryFailure };
  for (const { name, state, why, since, isBlocked } of services) {
    if (state === 'stuck') yield { cause: 'serviceStuck', server, name, why, since };
    if (state === 'failed') yield { cause: 'serviceFailed', server, name, why, since };
    if (isBlocked === true) yield { cause: 'folderBlocked', server, name, why };
  }
  for (const { address: name, is, why } of addresses) {
    const ofFailure = serves(status.state) ? 'addressMissing' : 'addressFailed';
    if (why !== '') yield { cause: is === 'here' ? 'addressUnannounced' : ofFailure, server, name, why };
  }
  for (const { name, state, text } of repositories)
    if (state === 'stopped') yield { cause: 'repositoryStopped', server, name, why: text };
  for (const { name, unreachable } of forwards)
    if (unreachable !== null) yield { cause: 'forwardUnreachable', server, name, why: unreachable };
}

/** The states of a service that has a server, or a problem of its own. */
const HAS_PLACE: readonly string[] = ['runs', 'begins', 'ends', 'stuck', 'done'];

/** A server that can't use the registry does not know whether the other one has the service. */
function* missingServices(both: readonly ProblemStatus[]): Generator<ProblemFact> {
  const all = both.flatMap(({ services = [] }) => services);
  const settled = new Set(all.filter(({ state }) => HAS_PLACE.includes(state)).map(({ name }) => name));
  for (const { name, why, missingSince } of all) {
    if (missingSince === undefined || settled.has(name)) continue;
    settled.add(name);
    yield { cause: 'serviceNowhere', name, why, since: missingSince };
  }
}
