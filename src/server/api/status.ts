/** Returns the status of this server and what it knows about the pair. */
import { ALARM_STEPS, SERVERS, MEMORY_LEVELS } from '../../base/index.ts';
import { hostname } from 'node:os';
import * as z from 'zod';
import {
  listOf,
  repositorySummary,
  serverNameSchema,
  timestamp,
  type ServerStatus,
} from '../../admin/index.ts';
import { unresponsivePaths } from '../../io/side-process/index.ts';
import { version } from '../../profile/index.ts';
import { listenerAddressesOf } from '../clients/listener-addresses.ts';
import type { ServerContext } from '../context.ts';
import { firstToExpire } from '../monitoring/certificate-monitor.ts';
import { salvageReportSchema } from '../monitoring/salvage-monitor.ts';
import { WORST_QUEUES_MAX, type ListedQueues } from '../monitoring/worst-queues.ts';
import { BACKLOG_KINDS, BACKLOG_LIMITS, costOfStop } from '../../core/verdict/index.ts';
import { endpoint } from './admin-endpoint.ts';
import { branchReport } from './transactions.ts';
import { allQueueReports, declaredQueueSchema } from './declared-queues.ts';
import { dropAccountSchema, dropAccountsOf } from './queue-facts.ts';
import { forwardSchema, forwardReportsOf } from '../../features/forwards/server/forward-endpoints.ts';
import { repositorySummaryFields } from '../../features/repositories/server/repository-endpoints.ts';
import { serviceSchema } from '../../features/services/server/service-endpoints.ts';
import { integrityReportOf, integritySchema } from './store.ts';
import { upgradeReportOf, upgradeSchema } from './upgrade.ts';

const stamp = z.object({ epoch: z.number(), seq: z.number() });
const unmetNeed = z.object({ need: z.string(), why: z.string(), remedy: z.string() });
const state = z
  .string()
  .describe('WAITING, PASSIVE_SYNC, PASSIVE, ACTIVE_SYNC, ACTIVE, STANDALONE or STOPPED.');

const sessionQueue = z.object({
  client: z.string().describe('The client ID; only the start of a long one.'),
  waiting: z.number(),
  bytes: z.number(),
  awaySince: timestamp.nullable().describe('Null while it is connected.'),
});

const WAITING_MAX = 100;

export const statusEndpoint = endpoint({
  role: 'look',
  meaning: 'Returns the status of this server and what it knows about the pair.',
  query: { queues: `\`worst\`: at most ${WORST_QUEUES_MAX} queues, which is quick however many there are` },
  responseSchema: z.object({
    server: serverNameSchema,
    state,
    since: timestamp.describe('When the state last changed.'),
    activeSince: timestamp.optional().describe('When this server became active, if it is.'),
    why: z.string(),
    peer: z.object({
      state: z.string().describe('As above, or DEAD.'),
      since: timestamp,
      stamp: stamp.nullable(),
      heardAt: timestamp.nullable().describe('When this server last heard from the other one.'),
      missedHeartbeats: z
        .number()
        .optional()
        .describe('Heartbeats that are missing, if at least two are and the other server is not DEAD yet.'),
      isStopped: z.boolean().optional().describe('The other server was stopped cleanly.'),
    }),
    lock: z.object({
      isHeld: z.boolean(),
      kind: z.enum(['share', 'witness']).optional(),
      path: z.string().describe('The lock file, or the address of the witness.'),
      reliefFile: z
        .string()
        .nullable()
        .describe(
          'The lock is on this file, because the file server still keeps the lock of a lost machine on `path`.',
        ),
      isKeeperAlive: z.boolean(),
      isPeers: z
        .boolean()
        .optional()
        .describe("The other server can't be reached, but the share or the witness shows that it is active."),
    }),
    isHoldingBack: z.boolean().describe('It is active, but has not answered clients for a second or longer.'),
    epoch: z.number(),
    inSync: listOf(serverNameSchema),
    isNamed: z.boolean(),
    isLossPossible: z
      .boolean()
      .optional()
      .describe(
        'This server has cut a bad end off its journal, or the pair was once forced, and the other server is not in sync.',
      ),
    hasHandedOver: z.boolean().optional().describe('It has just left the active role in a switchover.'),
    slowWriteMs: z
      .number()
      .optional()
      .describe('The usual time of a write to the store, if that has been 500 ms or more for 10 s.'),
    rivalPeers: listOf(z.string())
      .optional()
      .describe('The addresses of two running machines that both connect as the other server.'),
    isRecordForeign: z.boolean().optional().describe('The record belongs to another pair.'),
    isCleared: z
      .boolean()
      .optional()
      .describe('An operator has cleared this server, and it has joined no pair since.'),
    failedEntry: z
      .number()
      .optional()
      .describe('The journal entry that a bug keeps this server from applying.'),
    stamp,
    floor: stamp.nullable(),
    lag: z.object({ entries: z.number(), bytes: z.number() }).nullable(),
    sync: z
      .object({
        percent: z.number(),
        megabytesPerSecond: z.number(),
        entriesToGo: z.number(),
        bytesToGo: z.number().exactOptional(),
        incomingMegabytesPerSecond: z
          .number()
          .exactOptional()
          .describe('The rate at which clients add to the journal.'),
        outlook: z.enum(['catchingUp', 'tooSlow', 'stalled', 'paused']).exactOptional(),
        secondsLeft: z
          .number()
          .nullable()
          .exactOptional()
          .describe('Until the standby has caught up, or until its pause ends.'),
      })
      .nullable(),
    replication: z
      .object({
        ackDelayMs: z.number().describe('How long the oldest entry has been waiting for its commit.'),
        stalledMs: z.number().describe('How long no entry has been committed although one is waiting.'),
        waitsFor: z.enum(['disk', 'line', 'standby']).nullable(),
        isThrottling: z.boolean().describe('The line to the standby slows down the producers.'),
        bytesPerSecond: z.number(),
      })
      .optional()
      .describe('Only on the active server.'),
    costOfStop: z
      .string()
      .optional()
      .describe('Why a stop of this server would end the service, if it would.'),
    share: z.object({
      isReachable: z.boolean(),
      recordVersion: z.number().nullable(),
      mark: z.object({ holder: serverNameSchema, stamp, at: z.string() }).nullable(),
    }),
    gateway: z.object({ hasEverAnswered: z.boolean(), lastAnswered: z.boolean().nullable() }),
    looks: listOf(
      z.object({ ...unmetNeed.shape, isMet: z.boolean().nullable(), value: z.string(), at: timestamp }),
    ),
    peerLacks: listOf(unmetNeed).nullable(),
    clients: z.number(),
    queuedMessages: z.number(),
    version: z.string(),
    pid: z.number(),
    host: z.string(),
    isStartedAgain: z.boolean(),
    store: z.object({ path: z.string(), storeId: z.string() }),
    disk: z
      .object({ free: z.number(), size: z.number() })
      .optional()
      .describe('The disk of the store, in bytes.'),
    lastTakeover: z
      .object({
        at: timestamp,
        unservedMs: z.number().describe('Time during which no server was active.'),
        clientsBefore: z.number().nullable().describe('Clients that the other server had.'),
      })
      .optional()
      .describe('How this server, which is active, took over from the other one.'),
    listeners: listOf(
      z.object({
        name: z.string(),
        port: z.number(),
        own: z
          .string()
          .nullable()
          .describe('Its URL; null if it accepts clients at every address of its machine.'),
        other: z.string().nullable().describe('Its URL on the other server, if the profile names it.'),
        floating: listOf(z.string()).describe('Its URLs at floating addresses.'),
      }),
    ),
    lastEventAt: timestamp.optional().describe('When this server recorded its last event.'),
    notResponding: listOf(z.object({ what: z.string(), since: timestamp }))
      .optional()
      .describe('Paths and host names that are not responding. The store is not included.'),
    unresolvedNames: listOf(z.string())
      .optional()
      .describe(
        "Host names of the other server, the gateway or the witness that this server needs and can't resolve.",
      ),
    certificate: z
      .object({ file: z.string(), until: timestamp })
      .optional()
      .describe('The certificate for clients that expires first.'),
    changedCertificate: z
      .object({ file: z.string(), why: z.string() })
      .optional()
      .describe('A file for TLS listeners that differs from what this server has loaded.'),
    failedChecks: listOf(z.object({ name: z.string(), why: z.string() }))
      .optional()
      .describe('The regular checks that a bug keeps this server from.'),
    unready: listOf(
      z.object({ area: z.enum(['forward', 'trigger', 'service']), name: z.string(), why: z.string() }),
    )
      .optional()
      .describe('What would fail on this standby after a takeover.'),
    services: listOf(serviceSchema).optional(),
    registryFailure: z
      .string()
      .optional()
      .describe('Why the service registry has not been usable for 10 s or longer.'),
    addresses: listOf(
      z.object({
        name: z.string(),
        address: z.string(),
        interface: z.string(),
        is: z.string(),
        why: z.string(),
      }),
    ).optional(),
    repositories: listOf(z.object(repositorySummaryFields)).optional(),
    forwards: listOf(forwardSchema).optional(),
    queues: listOf(declaredQueueSchema).optional(),
    moreQueues: z
      .object({ count: z.number(), problems: z.number() })
      .optional()
      .describe(
        'Only with `queues=worst`: the queues that are left out, and how many of them need attention.',
      ),
    dropAccounts: listOf(dropAccountSchema)
      .optional()
      .describe(
        'The drops of all temporary queues, the messages that have ended with their durable subscription, and those that were too much work for the selectors of subscriptions that are not durable.',
      ),
    upgrade: upgradeSchema.optional().describe('What an unfinished upgrade waits for.'),
    backlogs: listOf(
      z.object({
        kind: z.enum(BACKLOG_KINDS),
        name: z.string().describe('The name of the queue or subscription, or the client ID of the session.'),
        clientId: z.string().optional().describe('The client of a durable subscription.'),
        messages: z.number(),
        bytes: z.number(),
        limit: z.enum(BACKLOG_LIMITS).describe('Its nearest limit: its share of the disk, or a fixed one.'),
        server: z.enum(SERVERS).describe('The server with the smaller disk.'),
        isFull: z.boolean(),
        leftMs: z.number().nullable().describe('Time until it is full; null unless it is growing.'),
      }),
    )
      .optional()
      .describe('Up to five durable queues that refuse messages, or will do so soon.'),
    moreBacklogs: z.number().optional().describe('The number of those that `backlogs` has left out.'),
    sessionQueues: z
      .object({
        count: z.number(),
        longest: listOf(sessionQueue),
        full: sessionQueue.nullable().describe('The longest queue that is full.'),
      })
      .optional()
      .describe(
        'The number of MQTT sessions with a long queue, and the three longest. The active server checks them every ten seconds, or less often with more than 100,000 sessions. Absent if its last check has found none, and before its first check.',
      ),
    problemsSince: z
      .record(z.string(), z.number())
      .describe('When each problem of `GET /problems` started, by its subject.'),
    integrity: integritySchema,
    salvage: listOf(salvageReportSchema)
      .optional()
      .describe(
        'Messages that were set aside although they were or may have been acknowledged, until an operator sends or dismisses them.',
      ),
    ldap: z
      .object({ state: z.enum(['up', 'degraded', 'down']), why: z.string(), isLate: z.boolean().optional() })
      .optional()
      .describe(
        'Whether this server can use all, some or none of `ldap.servers`. Late checks of accounts count as degraded.',
      ),
    blockedClients: listOf(z.object({ clientId: z.string(), why: z.string() }))
      .optional()
      .describe('Up to ten clients that are not read, because too many of their messages wait.'),
    deniedPublishers: listOf(
      z.object({ clientId: z.string(), user: z.string().nullable(), topic: z.string() }),
    )
      .optional()
      .describe(
        'Up to ten MQTT 3 clients that were recently disconnected for a message that the rules still deny.',
      ),
    memory: z.object({
      limit: z
        .object({
          bytes: z.number(),
          source: z.enum(['machine', 'controlGroup', 'profile']),
          heapBytes: z.number(),
        })
        .describe(
          "The memory that this server may use, what sets that limit, and what Node's heap has for lasting objects.",
        ),
      state: z
        .object({
          level: z
            .enum(MEMORY_LEVELS)
            .describe('`full`: the active server refuses what would add to the state.'),
          bytes: z.number(),
          bytesMax: z.number(),
          isStandbyLimit: z.boolean().describe('The standby has less memory, and sets `bytesMax`.'),
          kinds: listOf(z.object({ kind: z.string(), count: z.number(), bytes: z.number() })),
          offlineSessions: z.number(),
        })
        .describe('The memory that the lasting state takes, with the largest kind first.'),
      alarm: z
        .object({
          step: z.enum(ALARM_STEPS),
          recent: z.enum(ALARM_STEPS).describe('The highest step of the last minute.'),
          usedBytes: z.number().describe("What the system can't reclaim."),
          heapBytes: z.number(),
          alarms: z.number(),
          disconnects: z.number(),
        })
        .optional()
        .describe('The measured memory, and what the server does because it is nearly full.'),
      deliveries: z
        .object({
          bytes: z.number(),
          bytesMax: z.number(),
          waiting: z.number().describe('Consumers that wait for it.'),
        })
        .optional()
        .describe('The memory for messages on their way to clients.'),
    }),
    xaBranches: z
      .object({
        prepared: z.number(),
        heuristic: z
          .number()
          .describe('Those that an operator has decided, and that their manager has not forgotten.'),
        oldest: z
          .object({ clientId: z.string(), preparedAt: timestamp })
          .nullable()
          .describe('Of the prepared ones.'),
      })
      .optional()
      .describe('Absent if there are none.'),
    limits: listOf(
      z.object({
        limit: z.string().describe('Its key in the profile, or the name of a fixed limit.'),
        used: z.number(),
        max: z.number(),
        isRefusing: z.boolean().describe('It has refused a client within the last ten minutes.'),
        holders: listOf(z.object({ name: z.string(), amount: z.number() })),
      }),
    )
      .optional()
      .describe(
        'The limits of the whole pair that are nearly reached or refusing, with those who hold most.',
      ),
    clientMemory: z
      .object({
        isForSubscriptions: z.boolean().optional(),
        bytes: z.number(),
        bytesMax: z.number(),
        holders: listOf(
          z.object({
            clientId: z.string(),
            user: z.string().nullable(),
            address: z.string(),
            isConnected: z.boolean(),
            bytes: z.number(),
          }),
        ),
      })
      .optional()
      .describe(
        'The use of `amqp.unfinishedSizeMax` or, if it is fuller, of the memory for subscriptions, with the five connections that hold most. Absent below a tenth.',
      ),
    waitingProducers: listOf(
      z.object({
        clientId: z.string(),
        address: z.string(),
        queue: z.string().nullable().describe('Null for a topic.'),
        since: timestamp,
      }),
    )
      .optional()
      .describe(
        `Up to ${WAITING_MAX} producers that have been waiting for space in a queue for 5 s or longer.`,
      ),
    unsentAlerts: listOf(z.object({ trigger: z.string(), why: z.string() }))
      .optional()
      .describe('The triggers with an alert that this server could not send yet.'),
    profile: z
      .object({
        edited: listOf(z.string()).describe('Settings that were edited in the file and not applied.'),
        needRestart: listOf(z.string()).describe(
          'Settings that were applied, and take effect at the next start.',
        ),
        different: listOf(z.string()).describe(
          'Settings that must be the same, and differ on the other server.',
        ),
        error: z.string().optional().describe('Why the server would not start with its file.'),
        unsafeSecrets: listOf(z.object({ key: z.string(), kind: z.enum(['weak', 'readable']) }))
          .optional()
          .describe('Only if other machines can reach the pair.'),
        hasOtherSecret: z.boolean().optional().describe('A change of pair.secret is not finished.'),
      })
      .optional()
      .describe('Absent if the file, this server and the other one agree. Each list has 20 keys at most.'),
    pairTime: timestamp
      .optional()
      .describe('The current time on the clock by which forwards and queues are dated.'),
  }),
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
  const waitingProducers = connections.spaceGate.lasting.slice(0, WAITING_MAX);
  const unsentAlerts = server.triggers.unsent();
  const { changedCertificate, unready } = server.readiness;
  const limits = server.limits.reports;
  const upgrade = upgradeReportOf(server);
  const sessionQueues = server.queueMonitor.report;
  const failedChecks = server.guard.failures;
  const xaBranches = branchReport(server.broker);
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
    ...(views.length === 0 ? {} : { repositories: views.map(repositorySummary) }),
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
