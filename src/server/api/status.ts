/** Returns the status of this server and what it knows about the pair. */
import { hostname } from 'node:os';
import { unresponsivePaths } from '../../io/side-process/index.ts';
import { version } from '../../profile/index.ts';
import { listenerAddressesOf } from '../clients/listener-addresses.ts';
import type { ServerContext } from '../context.ts';
import { firstToExpire } from '../monitoring/certificate-monitor.ts';
import { WORST_QUEUES_MAX, type ListedQueues } from '../monitoring/worst-queues.ts';
import { costOfStop } from '../../core/verdict/index.ts';
import {
  type ServerStatus,
  repositorySummarySchema,
  WAITING_PRODUCERS_MAX,
  statusSchema,
} from '../../reports/index.ts';
import { endpoint } from './admin-endpoint.ts';
import { branchReport } from './transactions.ts';
import { allQueueReports } from './declared-queues.ts';
import { dropAccountsOf } from './queue-facts.ts';
import { forwardReportsOf } from '../../features/forwards/server/forward-endpoints.ts';
import { integrityReportOf } from './store.ts';
import { upgradeReportOf } from './upgrade.ts';

export const statusEndpoint = endpoint({
  role: 'look',
  meaning: 'Returns the status of this server and what it knows about the pair.',
  query: { queues: `\`worst\`: at most ${WORST_QUEUES_MAX} queues, which is quick however many there are` },
  responseSchema: statusSchema,
  handle: (server, _, { query }) =>
    query.get('queues') === 'worst' ? briefStatusOf(server) : serverStatusOf(server),
});

export const serverStatusOf = async (server: ServerContext): Promise<ServerStatus> =>
  statusWith(server, { queues: await allQueueReports(server) });

/** Has only the worst of many queues. */
export const briefStatusOf = (server: ServerContext): ServerStatus =>
  statusWith(server, server.worstQueues.current());

function statusWith(server: ServerContext, { queues, moreQueues }: ListedQueues): ServerStatus {
  const { profile, status, services, replication, connections, isStartedAgain } = server;
  const { views } = server.repositories;
  const { last } = server.takeovers;
  const forwards = forwardReportsOf(server);
  const dropAccounts = dropAccountsOf(server);
  const pairTime =
    forwards.length + queues.length + dropAccounts.length === 0 ? null : connections.knownPairTime();
  const { lastAt } = server.recorder;
  const notResponding = unresponsivePaths();
  const { clients, queuedMessages } = connections.stats();
  const { disk } = replication;
  const salvage = server.salvage.pending();
  const report = server.settings.report();
  const certificate = firstToExpire(server.certificates);
  const deniedPublishers = server.connections.deniedPublishers.list();
  const clientMemory = server.amqp.memoryUse;
  const waitingProducers = connections.spaceGate.lasting.slice(0, WAITING_PRODUCERS_MAX);
  const unsentAlerts = server.triggers.unsent();
  const { changedCertificate, unready } = server.readiness;
  const limits = server.limits.reports;
  const upgrade = upgradeReportOf(server);
  const sessionQueues = server.queueMonitor.report;
  const failedChecks = server.guard.failures;
  const xaBranches = branchReport(server.broker);
  const archives = server.archives.statuses();
  const current = status.current();
  const cost = costOfStop(current, null);
  return {
    ...current,
    ...(cost === null ? {} : { costOfStop: cost }),
    clients,
    queuedMessages,
    version,
    pid: process.pid,
    host: hostname(),
    isStartedAgain,
    listeners: listenerAddressesOf(profile),
    store: { path: profile.store.path, storeId: replication.replica.view().storeId },
    ...(disk === null ? {} : { disk: { free: disk.free, size: disk.total } }),
    ...(certificate === null ? {} : { certificate }),
    ...(changedCertificate === null ? {} : { changedCertificate }),
    ...(failedChecks.length === 0 ? {} : { failedChecks }),
    ...(unready.length === 0 ? {} : { unready }),
    ...(last === null ? {} : { lastTakeover: last }),
    ...(lastAt === null ? {} : { lastEventAt: lastAt }),
    ...(notResponding.length === 0 ? {} : { notResponding }),
    ...(views.length === 0 ? {} : { repositories: views.map((view) => repositorySummarySchema.parse(view)) }),
    ...(forwards.length === 0 ? {} : { forwards }),
    ...(queues.length === 0 ? {} : { queues }),
    ...(moreQueues === undefined ? {} : { moreQueues }),
    ...(dropAccounts.length === 0 ? {} : { dropAccounts }),
    ...(server.backlogs.reports.length === 0 ? {} : { backlogs: server.backlogs.reports }),
    ...(server.backlogs.unlisted === 0 ? {} : { moreBacklogs: server.backlogs.unlisted }),
    ...(sessionQueues && { sessionQueues }),
    ...(upgrade && { upgrade }),
    memory: server.memory(),
    ...(limits.length === 0 ? {} : { limits }),
    ...(xaBranches && { xaBranches }),
    ...(clientMemory === null ? {} : { clientMemory }),
    ...(server.amqp.blockedClients.length === 0 ? {} : { blockedClients: server.amqp.blockedClients }),
    ...(deniedPublishers.length === 0 ? {} : { deniedPublishers }),
    ...(server.directory.status === null ? {} : { ldap: server.directory.status }),
    ...(waitingProducers.length === 0 ? {} : { waitingProducers }),
    ...(unsentAlerts.length === 0 ? {} : { unsentAlerts }),
    ...(archives.length === 0 ? {} : { archives }),
    problemsSince: server.problems.since,
    integrity: integrityReportOf(server),
    ...(salvage.length === 0 ? {} : { salvage }),
    ...(report === null ? {} : { profile: report }),
    ...(pairTime === null ? {} : { pairTime }),
    ...(services.statuses.length === 0 ? {} : { services: services.statuses }),
    ...(services.registryFailure === null ? {} : { registryFailure: services.registryFailure }),
    ...(services.addresses.length === 0 ? {} : { addresses: services.addresses }),
  };
}
