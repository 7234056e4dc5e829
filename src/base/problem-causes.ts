/**
 * The causes of open problems, as the API, events and metrics name them. The cause decides what a problem is about, how
 * serious it is, and whether it holds up messages. Source: docs/operate/status.md.
 */

export const PROBLEM_AREAS = [
  'pair',
  'store',
  'queue',
  'forward',
  'service',
  'address',
  'repository',
  'directory',
  'certificate',
  'profile',
  'alert',
] as const;
export const PROBLEM_SEVERITIES = ['warning', 'critical'] as const;

/**
 * The least serious first. `info` is only shown, and changes no check, exit code or alert. A minor problem has the
 * severity `warning`, but `status --nagios` does not warn of it.
 */
export const PROBLEM_LEVELS = ['info', 'minor', 'warning', 'critical'] as const;

export type CauseTraits = Readonly<{
  area: (typeof PROBLEM_AREAS)[number];
  level: (typeof PROBLEM_LEVELS)[number];
  /** A few words, for the manual and for the alert about its end. */
  label: string;
  holdsMessages: boolean;
}>;

const definer =
  (holdsMessages: boolean) =>
  (area: CauseTraits['area'], level: CauseTraits['level'], label: string): CauseTraits => ({
    area,
    level,
    label,
    holdsMessages,
  });
const [cause, holding] = [definer(false), definer(true)];

/** If a subject has several causes, the first one here is its main cause. */
export const PROBLEM_CAUSES = {
  down: cause('pair', 'critical', 'DOWN'),
  noAnswer: cause('pair', 'critical', 'NO ANSWER'),
  alone: cause('pair', 'minor', 'ALONE'),
  atRisk: cause('pair', 'minor', 'AT RISK'),
  catchingUp: cause('pair', 'minor', 'CATCHING UP'),
  diskFull: holding('pair', 'critical', 'a disk is full'),
  unreachable: holding('pair', 'critical', "clients can't reach the active server"),
  notCommitting: holding('pair', 'warning', 'acknowledgements have stalled'),
  unmetNeed: cause('pair', 'minor', 'a health check fails'),
  rivalPeer: cause('pair', 'critical', 'two machines claim to be the same server'),
  limitReached: cause('pair', 'critical', 'a limit of the pair has refused clients'),
  limitNear: cause('pair', 'warning', 'a limit of the pair is nearly reached'),
  publishDenied: cause(
    'pair',
    'warning',
    'MQTT 3 clients are disconnected, because the rules deny their messages',
  ),
  checkFailed: cause('pair', 'warning', 'a bug keeps a server from one of its checks'),
  oldBranch: cause('pair', 'warning', 'an XA branch has been prepared for ten minutes'),
  slowLine: cause('pair', 'minor', 'the line slows down producers'),

  missingMessages: cause('store', 'critical', 'messages were set aside'),
  lostMessages: cause('store', 'critical', 'damaged messages were given up'),
  memoryFull: cause('store', 'critical', 'the pair refuses what would add to its state in memory'),
  memoryAlarm: cause('store', 'warning', 'the active server is nearly out of memory, so producers wait'),
  memoryDisconnects: cause('store', 'critical', 'the active server disconnects clients to free memory'),
  memoryScarce: cause('store', 'warning', 'the lasting state takes most of its memory'),
  slowDisk: cause('store', 'warning', 'a disk is slow'),
  frequentRepairs: cause('store', 'warning', 'the store needs frequent repairs'),
  upgradeUnfinished: cause('store', 'info', 'the stores still have the format of the last release'),

  paused: holding('queue', 'minor', 'delivery is paused'),
  noConsumer: holding('queue', 'minor', 'no consumer is connected'),
  notAcknowledging: holding('queue', 'minor', 'a consumer does not acknowledge'),
  notReceiving: holding('queue', 'minor', 'the consumers ask for no messages'),
  slow: holding('queue', 'minor', 'the consumers are too slow'),
  selector: holding('queue', 'minor', 'messages match no selector'),
  failing: holding('queue', 'minor', 'messages keep failing'),
  group: holding('queue', 'minor', 'a message group holds messages'),
  tooLarge: holding('queue', 'minor', 'a message is too large for the consumers'),
  forward: holding('queue', 'minor', 'its forward is not sending'),
  exclusive: holding('queue', 'minor', 'its exclusive consumer holds it up'),
  full: holding('queue', 'critical', 'it is full'),
  producerWaits: holding('queue', 'critical', 'a producer waits for space'),
  backlogFull: holding('queue', 'critical', 'a backlog has reached its share of the disk or its limit'),
  backlogGrowing: cause('queue', 'warning', 'a backlog is approaching its share of the disk or its limit'),
  fillingUp: cause('queue', 'minor', 'a durable subscription is half full'),
  suspended: cause('queue', 'minor', 'the rules do not allow its topic'),
  deadLetters: cause('queue', 'minor', 'it has dead letters'),
  inOtherProfile: cause('queue', 'minor', 'the servers have different queues'),
  leftOver: cause('queue', 'minor', 'it is in no profile'),
  dropped: cause('queue', 'minor', 'messages were dropped within the last hour'),
  droppedUnnamed: cause('queue', 'minor', 'temporary queues or subscriptions have dropped messages'),
  clientMemory: cause(
    'queue',
    'minor',
    'clients hold about half of `amqp.unfinishedSizeMax` or of the memory for subscriptions, or more',
  ),
  clientsNotRead: cause('queue', 'minor', 'clients are not read, because their messages wait'),
  unlistedQueues: cause('queue', 'minor', 'more than 100 queues have a problem (only in alerts)'),
  sessionQueueLong: cause('queue', 'info', 'the queue of an MQTT session is long'),
  sessionQueueFull: cause('queue', 'info', 'the queue of an MQTT session is full'),

  forwardFull: holding('forward', 'critical', 'its queue is full'),
  forwardStuck: holding('forward', 'critical', 'it has not sent for five minutes'),
  forwardStopped: holding('forward', 'minor', 'it has stopped'),
  forwardWaits: holding('forward', 'minor', "it can't send"),
  forwardPartial: cause('forward', 'warning', 'only a part of it is running'),
  forwardLeftOver: cause('forward', 'minor', 'it is in no profile'),
  forwardAside: cause('forward', 'minor', 'messages are set aside'),
  forwardMissing: cause('forward', 'minor', 'something is missing at the other system, or may arrive twice'),
  forwardDropped: cause('forward', 'minor', 'messages were dropped within the last hour'),
  forwardUnreachable: cause('forward', 'minor', 'the standby could not take it over'),

  serviceNowhere: cause('service', 'critical', 'it should run, and runs nowhere'),
  serviceStuck: cause('service', 'minor', "it can't be stopped"),
  serviceFailed: cause('service', 'minor', 'it has failed'),
  serviceUnready: cause('service', 'minor', 'the standby could not run it'),
  folderBlocked: cause('service', 'warning', 'the files of its folder wait'),
  registryDown: cause('service', 'warning', "the registry can't be used"),

  addressMissing: holding('address', 'critical', "clients can't rely on it at the active server"),
  addressFailed: cause('address', 'warning', "the standby can't use it"),
  addressUnannounced: cause('address', 'minor', 'it is assigned, with a warning'),
  repositoryStopped: cause('repository', 'minor', 'it has stopped'),

  ldapDown: cause('directory', 'critical', 'no LDAP server can be used'),
  ldapLate: cause('directory', 'warning', 'the rechecks of accounts are late'),
  ldapDegraded: cause('directory', 'minor', 'some LDAP servers have failed'),

  certificateExpired: cause('certificate', 'critical', 'it has expired'),
  certificateExpires: cause('certificate', 'warning', 'it expires within 30 days'),
  certificateChanged: cause('certificate', 'warning', 'its file has changed, and is not loaded'),

  secretUnsafe: cause('profile', 'critical', 'a secret is weak, or every user can read it'),
  twoSecrets: cause('profile', 'warning', 'a change of the secret is not finished'),
  profileError: cause('profile', 'minor', 'the server would not start with it'),
  profileEdited: cause('profile', 'minor', 'it was edited and not applied'),
  profilesDiffer: cause('profile', 'minor', 'the servers run with different settings'),
  restartNeeded: cause('profile', 'minor', 'new settings need a restart'),
  listenerMissing: cause('profile', 'minor', "the standby's release lacks a listener"),

  alertUnsent: cause('alert', 'minor', "a trigger can't send an alert"),
  triggerUnready: cause('alert', 'minor', 'the standby could not send its alerts'),
} as const;

export type ProblemCause = keyof typeof PROBLEM_CAUSES;

export const isProblemCause = (name: string): name is ProblemCause => Object.hasOwn(PROBLEM_CAUSES, name);

/**
 * A cause that a subject can have several times is followed by what tells these apart, as in `unmetNeed:primary:share`.
 * Returns null for a cause of another release.
 */
export function parseCause(
  key: string,
): (CauseTraits & Readonly<{ cause: ProblemCause; details: readonly string[] }>) | null {
  const [name = '', ...details] = key.split(':');
  return isProblemCause(name) ? { cause: name, details, ...PROBLEM_CAUSES[name] } : null;
}
