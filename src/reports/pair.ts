/** What a server reports about its own state and that of the pair. Source: PROTOCOL.md §3 to §5. */
import * as z from 'zod';
import type { StateName, Branded } from '../base/index.ts';
import { listOf, serverNameSchema, timestamp, type Report } from './schema.ts';

// The API leaves these open, because a later release may have more states.
const state = z.string() as z.ZodType<StateName>;
const peerState = z.string() as z.ZodType<StateName | 'DEAD'>;

const branded = <Name extends string>() => z.number() as z.ZodType as z.ZodType<Branded<number, Name>>;
const stamp = z.object({ epoch: branded<'Epoch'>(), seq: branded<'Seq'>() });
const unmetNeed = z.object({ need: z.string(), why: z.string(), remedy: z.string() });

export const quarantineSchema = z.object({
  allows: z
    .enum(['nothing', 'clients'])
    .describe('`clients`: for a rehearsal. Forwards, services, triggers and floating addresses still wait.'),
  backupAt: timestamp.describe('The time of the backup that was restored.'),
});
export type QuarantineReport = Report<typeof quarantineSchema>;

const syncSchema = z.object({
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
});
export type SyncReport = Report<typeof syncSchema>;

const replicationSchema = z.object({
  ackDelayMs: z.number().describe('How long the oldest entry has been waiting for its commit.'),
  stalledMs: z.number().describe('How long no entry has been committed although one is waiting.'),
  waitsFor: z.enum(['disk', 'line', 'standby']).nullable(),
  isThrottling: z.boolean().describe('The line to the standby slows down the producers.'),
  bytesPerSecond: z.number(),
});
export type ReplicationReport = Report<typeof replicationSchema>;

export const pairStatusSchema = z.object({
  server: serverNameSchema,
  state: state.describe('WAITING, PASSIVE_SYNC, PASSIVE, ACTIVE_SYNC, ACTIVE, STANDALONE or STOPPED.'),
  since: timestamp.describe('When the state last changed.'),
  activeSince: timestamp.optional().describe('When this server became active, if it is.'),
  why: z.string(),
  peer: z.object({
    state: peerState.describe('As above, or DEAD.'),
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
    kind: z.enum(['share', 'witness']).exactOptional(),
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
  openingMs: z
    .number()
    .optional()
    .describe(
      'For how long it has been active without accepting clients, because its journal is not applied or committed yet.',
    ),
  restoredBackupAt: timestamp
    .optional()
    .describe(
      'The time of the backup from which this store was restored, until the server is active or follows the other one.',
    ),
  quarantine: quarantineSchema
    .optional()
    .describe('The pair was restored, and no operator has ended its quarantine.'),
  isRecordOfFormerPair: z
    .boolean()
    .optional()
    .describe('The record is of the pair that this server belonged to before a restore of another pair.'),
  retired: z
    .object({ at: timestamp, by: z.string(), why: z.string() })
    .optional()
    .describe('It takes no role, because a second site has taken over.'),
  awaitedArchives: listOf(z.string())
    .optional()
    .describe('It takes no role until these archives have said that no second site has taken over.'),
  isReplaced: z
    .boolean()
    .optional()
    .describe('The other server refuses this machine, because another one has replaced it.'),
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
  sync: syncSchema.nullable(),
  replication: replicationSchema.optional().describe('Only on the active server.'),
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
  unresolvedNames: listOf(z.string())
    .optional()
    .describe(
      "Host names of the other server, the gateway or the witness that this server needs and can't resolve.",
    ),
});
/** The basis of a verdict: everything about the pair, except for what takes long to count. */
export type ReportedStatus = Report<typeof pairStatusSchema>;
