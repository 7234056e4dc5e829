/** Gives each task on the messages of a queue the same form: steps of about `STEP_MS`, and its progress for the API. */
import { createHash } from 'node:crypto';
import { mayUse, type ApiRefusal, type Permissions } from '../../admin/index.ts';
import { bytesText } from '../../base/index.ts';
import type { MessageContent } from '../../core/broker/index.ts';
import { LineError } from '../../core/translation/index.ts';
import {
  STEP_MS,
  type ChangeAction,
  type ImportObstacle,
  type MessageChoice,
  type MessageSearch,
  type MessageTally,
} from '../../runtime/queues/index.ts';
import type { ServerContext } from '../context.ts';
import { messageTaskErrors } from '../errors.ts';
import { browsedViewOf } from './browse.ts';
import { RepeatCounter } from './repeat-counter.ts';
import type { FilePiece, TaskProgress, TaskRequest } from './queue-messages-schema.ts';

export type MessageTask = Readonly<{
  /** Returns what only its own response has. */
  step: (file: FilePiece) => Promise<Pick<TaskProgress, 'found' | 'text' | 'searched'>>;
  isDone: () => boolean;
  progress: () => TaskProgress;
  /** The response of a command that was refused or has failed. */
  refusal?: () => ApiRefusal | null;
  /** True while it keeps others from working, so that it must end as soon as its operator has left. */
  isBlocking?: () => boolean;
  close?: () => void;
}>;

/** Maximum number of matches in one response. */
export const FOUND_MAX = 100;
/** A message of the largest size grows in the broker, for example by the name of the queue that it is moved to. */
const ADDED_BYTES_MAX = 1024;
const MIB = 1024 * 1024;

const progressOf = ({
  matches,
  next,
  checked,
  total,
  before,
  queueId,
  missing,
  damagedFrom,
}: MessageSearch): TaskProgress => ({
  messages: matches,
  next,
  search: {
    checked,
    total,
    before,
    queueId,
    missing,
    ...(damagedFrom !== undefined && { damagedFrom }),
  },
});

export function searchTask(
  { broker, queueMessages }: ServerContext,
  choice: MessageChoice,
  isShown: boolean,
): MessageTask {
  const search = queueMessages.search(choice);
  const [areDead, repeats] = [search.hasDeadLetters, new RepeatCounter()];
  return {
    step: async () => {
      const found: ReturnType<typeof browsedViewOf>[] = [];
      await search.scan((queued) => {
        if (isShown) return found.push(browsedViewOf(queued, areDead, broker.headers.toWall)) < FOUND_MAX;
        if (areDead) repeats.add(queued);
        return true;
      });
      return isShown ? { found } : {};
    },
    isDone: () => search.isDone,
    progress: () => ({
      ...progressOf(search),
      ...(repeats.warning !== null && { repeatWarning: repeats.warning }),
    }),
  };
}

export function exportTask({ queueMessages }: ServerContext, choice: MessageChoice): MessageTask {
  const task = queueMessages.export(choice);
  return {
    step: async () => ({ text: await task.read() }),
    isDone: () => task.isDone,
    progress: () => progressOf(task.search),
  };
}

export function changeTask(
  { queueMessages, clock }: ServerContext,
  action: ChangeAction,
  choice: MessageChoice,
  tally?: MessageTally,
): MessageTask {
  const change = queueMessages.change(action, choice, tally);
  return {
    step: async () => {
      for (const end = clock.now() + STEP_MS; !change.isDone && clock.now() < end;) await change.step();
      return {};
    },
    isDone: () => change.isDone,
    progress: () => {
      const { messages, next, held, heldNumbers, obstacle, heldReport } = change;
      const stopped = obstacle && stopOf(obstacle, change.target, `message ${next}`);
      return {
        ...progressOf(change.search),
        messages,
        next,
        held,
        heldNumbers,
        ...heldReport,
        ...(stopped && { stopped }),
      };
    },
  };
}

export function importTask(
  server: ServerContext,
  body: Extract<TaskRequest, { type: 'import' }>,
  operator: Permissions,
  tally?: MessageTally,
): MessageTask {
  const { name: queue, again = false, removesExpiry = false } = body;
  const { amqp, mqtt } = server.profile;
  const task = server.queueMessages.import({
    isReplay: body.isReplay,
    ...{ queue, again, removesExpiry, tally },
    mayEnter: (origin) => mayUse(operator, ['manage', origin]),
    naming: { topicNames: amqp.topicNames, plainAddress: amqp.plainAddress, topicPrefix: '' },
    // Enough for base64, and for the escapes in a smaller message or in MQTT properties.
    lineBytesMax: Math.max(1.5 * amqp.messageSizeMax, 6 * mqtt.packetSizeMax) + 4 * MIB,
    packetBytesMax: mqtt.packetSizeMax,
    digest: (text) => createHash('sha256').update(text).digest('base64url'),
    checkProtocol: (content) => checkProtocol(server, content),
  });
  let next = 0;
  return {
    step: async (file) => {
      // A request that is repeated changes nothing.
      if (file?.offset !== next) return {};
      const piece = Buffer.from(file.data, 'base64');
      next += piece.length;
      await task.write(piece, file.isLast);
      return {};
    },
    isDone: () => task.isDone,
    progress: () => {
      const { messages, skipped, expired, stopped: stop } = task;
      const stopped = stop && {
        line: stop.line,
        ...stopOf(stop.obstacle, queue, `line ${stop.line}`, stop.why),
      };
      return { messages, next, skipped, expired, ...(stopped && { stopped }) };
    },
  };
}

/** Refuses what the listener of the message's protocol would not take. */
function checkProtocol({ profile }: ServerContext, { header, payload, properties }: MessageContent): void {
  const [key, max, bytes] =
    header === undefined
      ? ['mqtt.packetSizeMax', profile.mqtt.packetSizeMax, payload.length + properties.length]
      : ['amqp.messageSizeMax', profile.amqp.messageSizeMax, payload.length];
  if (bytes > max + ADDED_BYTES_MAX)
    throw new LineError(`its message has ${bytes} bytes, and ${key} is ${bytesText(max)}`);
}

/** `place`: the first message or line that was left out. */
function stopOf(
  obstacle: ImportObstacle,
  target: string,
  place: string,
  why = '',
): NonNullable<TaskProgress['stopped']> {
  switch (obstacle) {
    case 'interrupted':
      return { code: 'LS_QUEUE_TASK', why: messageTaskErrors.LS_QUEUE_TASK() };
    case 'badLine':
      return { code: 'LS_IMPORT_LINE', why: messageTaskErrors.LS_IMPORT_LINE(place, why) };
    case 'differs':
    case 'overtaken':
      return { code: 'LS_IMPORT_POSITION', why: messageTaskErrors.LS_IMPORT_POSITION(obstacle) };
    default:
      return {
        code: 'LS_QUEUE_TARGET',
        why: messageTaskErrors.LS_QUEUE_TARGET(obstacle, JSON.stringify(target), place),
      };
  }
}
