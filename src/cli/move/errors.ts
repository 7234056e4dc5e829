/** Defines the errors of `lockstep move`, and the reasons for which messages stay behind. */
import { CodedError } from '../../base/index.ts';

export const moveErrors = {
  LS_MOVE_FILE: (file: string, issues: readonly string[]) =>
    `nothing was moved, because of ${file}: ${issues.join('; ')}. docs/setup/from-activemq.md shows its form`,
  LS_MOVE_JAVA: (why: string) =>
    `${why}. The mover needs Java 11 or later with its compiler, and the jars of ActiveMQ. On Debian, install default-jre-headless and libactivemq-java. Elsewhere, set JAVA_HOME and add --activemq-home`,
  LS_MOVE_STOPPED: (why: string) => `the move has stopped: ${why}`,
  LS_MOVE_LEFT: (isDryRun: boolean) =>
    isDryRun
      ? 'the move would not be complete. Remove the causes above'
      : 'the move is not complete. Remove the causes above, and run the command again',
} as const;

export class MoveError extends CodedError<keyof typeof moveErrors> {
  override name = 'MoveError';
}

export const stopped = (why: string): MoveError =>
  new MoveError('LS_MOVE_STOPPED', moveErrors.LS_MOVE_STOPPED(why));

/** The kinds of Obstacle.java. */
const OBSTACLES: Readonly<Record<string, (detail: string) => string>> = {
  unreachable: (detail) => `can't reach ${detail}. Run the command again to continue`,
  login: (detail) => `the login failed at ${detail}. Check the user and the password in the file`,
  keys: (detail) => `can't use ${detail}. Check the path and the password in the file`,
  swapped: (side) => `${side}.url leads to the other kind of broker. Correct it in the file`,
  unfinished: (broker) =>
    `a move to ${broker} was interrupted, so some messages may be in both brokers. Run that move again first`,
  receipts: (why) =>
    `the queue for the receipts can't be used (${why}). With --receipts, name an unused queue that the user may create, read and write in both brokers`,
  refused: (detail) => detail,
  denied: (detail) =>
    `a permission is missing in ${detail}. Grant it, or put a user who has it into the file`,
  full: (queue) => `${queue} is full. Raise its limits, or let a consumer read it`,
  userId: (user) =>
    `the pair would replace the JMSXUserID of its messages. ${user === '' ? 'Set access.jmsxUserId to sender' : `Add ${user} to access.jmsxUserIdTrusted`}, and run lockstep apply`,
  connected: (detail) => `a program or another move uses the client ID at ${detail}. Stop it first`,
  held: (count) => `the broker does not deliver ${count} of its messages. Stop its consumers, or resume it`,
  hidden: (count) =>
    `ActiveMQ does not show ${count} of its messages, because they have waited for longer than their time to live. Run the command again when they are due`,
  unlisted: (detail) => detail,
  uncounted: () =>
    'ActiveMQ shows them only over JMX, or with its statistics plugin to a user who may write to ActiveMQ.Statistics.>. Add the section jmx to the file (docs/setup/from-activemq.md#counts)',
  jmx: (detail) => `JMX failed at ${detail}. Check the section jmx in the file`,
};

export const obstacleText = (kind: string, detail: string): string => OBSTACLES[kind]?.(detail) ?? detail;
