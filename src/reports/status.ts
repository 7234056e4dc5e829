/** The whole status of a server, as `GET /status` returns it. */
import * as z from 'zod';
import { archiveStatusSchema } from './archive.ts';
import { forwardSchema } from './forwards.ts';
import { clientMemorySchema, memorySchema } from './memory.ts';
import { pairStatusSchema } from './pair.ts';
import {
  backlogSchema,
  declaredQueueSchema,
  dropAccountSchema,
  moreQueuesSchema,
  sessionQueuesSchema,
} from './queues.ts';
import { addressSchema, repositorySummarySchema, serviceSchema } from './services.ts';
import { integritySchema, salvageReportSchema, upgradeSchema } from './store.ts';
import { listOf, timestamp, type Report } from './schema.ts';

export const WAITING_PRODUCERS_MAX = 100;

export const statusSchema = z.object({
  ...pairStatusSchema.shape,
  costOfStop: z.string().optional().describe('Why a stop of this server would end the service, if it would.'),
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
  addresses: listOf(addressSchema).optional(),
  repositories: listOf(repositorySummarySchema).optional(),
  forwards: listOf(forwardSchema).optional(),
  queues: listOf(declaredQueueSchema).optional(),
  moreQueues: moreQueuesSchema
    .optional()
    .describe('Only with `queues=worst`: the queues that are left out, and how many of them need attention.'),
  dropAccounts: listOf(dropAccountSchema)
    .optional()
    .describe(
      'The drops of all temporary queues, the messages that have ended with their durable subscription, and those that were too much work for the selectors of subscriptions that are not durable.',
    ),
  upgrade: upgradeSchema.optional().describe('What an unfinished upgrade waits for.'),
  backlogs: listOf(backlogSchema)
    .optional()
    .describe('Up to five durable queues that refuse messages, or will do so soon.'),
  moreBacklogs: z.number().optional().describe('The number of those that `backlogs` has left out.'),
  sessionQueues: sessionQueuesSchema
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
  deniedPublishers: listOf(z.object({ clientId: z.string(), user: z.string().nullable(), topic: z.string() }))
    .optional()
    .describe(
      'Up to ten MQTT 3 clients that were recently disconnected for a message that the rules still deny.',
    ),
  memory: memorySchema,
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
    .describe('The limits of the whole pair that are nearly reached or refusing, with those who hold most.'),
  clientMemory: clientMemorySchema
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
      `Up to ${WAITING_PRODUCERS_MAX} producers that have been waiting for space in a queue for 5 s or longer.`,
    ),
  archives: listOf(archiveStatusSchema).optional(),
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
});
export type ServerStatus = Report<typeof statusSchema>;

type Field<Key extends keyof ServerStatus> = NonNullable<ServerStatus[Key]>;

export type ListenerAddresses = Field<'listeners'>[number];
export type ChangedFile = Field<'changedCertificate'>;
export type FailedCheck = Field<'failedChecks'>[number];
export type Unready = Field<'unready'>[number];
export type DirectoryStatus = Field<'ldap'>;
export type DeniedPublisher = Field<'deniedPublishers'>[number];
export type WaitingProducer = Field<'waitingProducers'>[number];
export type BranchReport = Field<'xaBranches'>;
export type LimitReport = Field<'limits'>[number];
export type ProfileReport = Field<'profile'>;
/** A forward, trigger or service. */
export type Subject = Pick<Unready, 'area' | 'name'>;
