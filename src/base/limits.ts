/**
 * The limits on stored things that no option changes. The sweep in test/system/limits tries each of them, and each
 * limit among the options. Source: docs/reference/limits.md.
 */
const [KIB, MIB] = [1024, 1024 * 1024] as const;

/** The highest limits of a queue. With these, only its share of the disk limits it. */
export const NO_LIMIT = { messages: 4_000_000_000, bytes: 100_000 * 1024 * MIB } as const;

export const LIMITS = {
  // Totals of a pair.
  users: 100_000,
  /** So many need 130 MB of memory, and every listing contains them all. */
  rules: 100_000,
  memberships: 200_000,
  /** All operators are stored as one value. Each takes about 200 bytes, and its grants. */
  operators: 300,
  /** Those of the profile and of `lockstep queue create`. */
  managedQueues: 1_000,
  /** Remembered IDs of one kind. The limits on duplicate IDs are part of journal format 4. */
  duplicateIds: 200_000,
  /** Includes their scopes and addresses, because an address can be long. */
  duplicateIdsLength: 48_000_000,
  /** Selectors and annotations are always in memory. See `GroupDispatch.sizeOf`. */
  selectorsBytes: 5_000_000,
  allAnnotationsBytes: 32 * MIB,
  /** Those that are prepared, or that an operator has decided. The limits of XA are part of journal format 7. */
  xaBranches: 10_000,
  /** They stay in memory, and their commits may overfill a queue by this much. */
  xaBranchesBytes: 64 * MIB,
  /** The outcomes of about 50,000 branches. */
  xaHistoryBytes: 16 * MIB,

  // Counts for one thing.
  /** Rules for families of queues are checked one by one. */
  familiesPerUser: 1_000,
  groupsPerUser: 100,
  patternsPerOperator: 16,
  /** They are converted without a pause. A packet of the default size can't have more. */
  userPropertiesPerMessage: 250_000,
  explicitIdsPerAddress: 20_000,
  /** Recipients of all its messages, because both servers apply a transaction without a pause. */
  copiesPerTransaction: 500_000,
  /** Both servers hold all its dead letters in memory until the next checkpoint. */
  rejectedBytesPerTransaction: 64 * MIB,

  // Sizes of one thing. A length counts characters.
  userNameBytes: 256,
  groupNameBytes: KIB,
  ruleFilterBytes: KIB,
  rulePatternBytes: 256,
  /** Enough for a name of AMQP 0-9-1 in which every byte is escaped, with the prefix of its virtual host. */
  queueNameLength: 900,
  virtualHostBytes: 40,
  /** Those of one queue, exchange or binding. */
  argumentsBytes: 16 * KIB,
  /** The queues and reasons that a message remembers in `x-death`. Part of journal format 8. */
  deathsPerMessage: 64,
  /** Each message of an AMQP, OpenWire or STOMP client is stored with its ID. */
  jmsClientIdLength: 256,
  /** Includes the client ID. */
  subscriptionNameLength: 1_000,
  /** Of `group-id` and of duplicate IDs, which the broker keeps in memory. */
  messageIdLength: 256,
  /** Of the two parts of an XID together. XA allows half as much. */
  xidBytes: 256,
  /** The sections of an AMQP message before its body. */
  messageHeadBytes: 256 * KIB,
  /** What consumers add to one message when they give it back. */
  annotationsBytes: 4 * KIB,
  /** That of a queue's consumer may be longer, because it is not stored. Part of journal format 4. */
  selectorBytes: 4 * KIB,
} as const;

/**
 * The totals that all clients or operators of a pair share, by their keys in the profile or in `LIMITS`. Each is a
 * problem when it is nearly reached. Memory has problems of its own.
 */
export const PAIR_LIMITS = [
  'mqtt.connectionsMax',
  'mqtt.retainedMessagesMax',
  'mqtt.retainedSizeMax',
  'mqtt.localQueuesSizeMax',
  'autoQueues.countMax',
  'autoQueues.subscriptionsMax',
  'autoQueues.temporaryMax',
  'autoQueues.declaredMax',
  'autoQueues.exchangesMax',
  'autoQueues.bindingsMax',
  'selectorsBytes',
  'allAnnotationsBytes',
  'xaBranches',
  'xaBranchesBytes',
  'users',
  'rules',
  'memberships',
  'operators',
  'managedQueues',
] as const;

export type PairLimit = (typeof PAIR_LIMITS)[number];
