/** The problems of a durable queue that is near its limit. */
import { bytesText, countWithNoun, durationText, sourceQueueOf, visibleText } from '../../base/index.ts';
import type { BacklogReport } from '../../reports/index.ts';
import { problem, problemsOf, type Wording, type PairView } from './problem.ts';

export const BACKLOG_PROBLEMS = problemsOf(({ active }: PairView) => active?.backlogs, {
  backlogFull: problem({
    area: 'queue',
    level: 'critical',
    holdsMessages: true,
    label: 'a backlog has reached its share of the disk or its limit',
    help: 'recovery#a-backlog-is-full',
    find: (backlog) => backlog.isFull && backlog,
    words: backlogWords,
  }),
  backlogGrowing: problem({
    area: 'queue',
    level: 'warning',
    label: 'a backlog is approaching its share of the disk or its limit',
    help: 'recovery#a-backlog-is-full',
    find: (backlog) => !backlog.isFull && backlog,
    words: backlogWords,
  }),
});

/** A client ID can have 64 KiB. */
const NAME_MAX = 200;
const quoted = (name: string): string => JSON.stringify(visibleText(name.slice(0, NAME_MAX)));

/** `refused`: what is refused when it is full. `setting`: where its fixed limit is set. */
type Words = Readonly<{ what: string; refused?: string; todo: string; setting: string; command: string }>;

const SESSION_LIMITS = 'mqtt.queueMessagesMax and mqtt.queueSizeMax';
const FORWARD = 'forward/';

function wordsFor({ kind, name }: BacklogReport): Words {
  const queue = { setting: 'its limits in queueSettings', command: 'lockstep queue list' };
  switch (kind) {
    case 'session':
      return {
        what: 'session',
        todo: 'let its client connect and read, or end the session with `lockstep clients end`',
        setting: SESSION_LIMITS,
        command: 'lockstep clients list --all --sort longest',
      };
    case 'shared':
      return {
        what: 'shared subscription',
        todo: 'let its members connect and read, or end their sessions with `lockstep clients end`',
        setting: SESSION_LIMITS,
        command: 'lockstep queue list --shared',
      };
    case 'subscription':
      return {
        ...queue,
        command: 'lockstep clients list --sort longest',
        what: 'durable subscription',
        todo: 'let its client connect and read, or delete it with `lockstep clients unsubscribe`',
      };
    case 'queue':
      return {
        ...queue,
        what: 'queue',
        todo: 'start its consumers, or empty it with `lockstep queue purge`',
      };
    case 'deadLetters':
      return {
        ...queue,
        what: 'dead-letter queue',
        refused: 'new messages for the queues whose dead letters it gets',
        todo: sourceQueueOf(name).startsWith(FORWARD)
          ? 'send them again or remove them with `lockstep forward aside`'
          : 'return them with `lockstep queue return`, or remove them with `lockstep queue purge`',
      };
    case 'forward':
      return {
        what: 'forward',
        todo: 'let the forward reach the other system, or remove it from the profile and run `lockstep forward end`',
        setting: 'its limits',
        command: 'lockstep forward list',
      };
  }
}

function backlogWords(backlog: BacklogReport): Wording {
  const { messages, bytes, limit, server, isFull, leftMs } = backlog;
  const { what, refused = 'new messages for it', todo, setting, command } = wordsFor(backlog);
  const name = backlog.kind === 'forward' ? backlog.name.replace(FORWARD, '') : backlog.name;
  const client = backlog.clientId === undefined ? '' : ` of the client ${quoted(backlog.clientId)}`;
  const subject = `Backlog of the ${what} ${quoted(name)}${client}`;
  const size = `${countWithNoun(messages, 'message')} (${bytesText(bytes)})`;
  const end = limit === 'disk' ? `its share of the ${server}'s disk` : 'its limit';
  const outlook =
    leftMs === null
      ? `It has more than half of ${end}`
      : `It will reach ${end} in about ${durationText(Math.max(1_000, leftMs))}`;
  const text = isFull
    ? `It has reached ${end} with ${size}, so ${refused} are refused.`
    : `It has ${size}. ${outlook}. At the limit, ${refused} are refused.`;
  return {
    subject,
    text,
    command,
    detail: `${subject}: ${text}`,
    todo: `${todo}, or ${limit === 'disk' ? 'give both servers more disk space' : `raise ${setting}`}`,
  };
}
