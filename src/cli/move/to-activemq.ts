/** The way back: moves the pair's queues and their dead letters to ActiveMQ. */
import { countWithNoun, deadLetterQueueOf, isDeadLetterQueue } from '../../base/index.ts';
import type { QueueRow } from '../queues/queue-requests.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import { matchesAny, type MoveRun } from './move-run.ts';
import { lengthIn } from './pair-queues.ts';

const sourceOf = (queue: string): string => `the queue ${quoteClientId(queue)}`;

/** Returns null if a client of ActiveMQ can read the queue under this name. */
function whyNoWayBack({ name, origin }: QueueRow, { own }: MoveRun): string | null {
  if (origin === 'subscription' || own.isForBacklog(name))
    return 'The backlog of a subscription has no way back. Let its program read it';
  if (name.includes('#')) return 'Delayed messages for topics have no way back';
  return /[,?]/.test(name)
    ? 'ActiveMQ reads , and ? in a name as syntax. Move them to another queue first'
    : null;
}

/** Dead letters return to the queue in which ActiveMQ would have put them. */
function commandsFor(
  { name, deadLetters, deadLetterQueue }: QueueRow,
  { file }: MoveRun,
): [verb: string, queue: string, ...more: string[]][] {
  if (deadLetterQueue === name) return [['deadLetters', name, name]];
  if (deadLetters === 0 || isDeadLetterQueue(name)) return [['queue', name]];
  const [individual] = file.deadLetters.flatMap((entry) =>
    typeof entry !== 'string' && matchesAny([entry.of], name) ? entry.prefix + name + entry.suffix : [],
  );
  return [
    ['queue', name],
    ['deadLetters', deadLetterQueueOf(name), deadLetterQueue ?? individual ?? 'ActiveMQ.DLQ', name],
  ];
}

export async function moveToActiveMq(run: MoveRun): Promise<void> {
  const { pair, own, terms, left } = run;
  const rows = (await pair.all()).filter(
    ({ name, messages, deadLetters }) =>
      messages + deadLetters > 0 && (run.isChosen(name) || own.isForBacklog(name)),
  );
  const counts = new Map<string, number>();
  for (const row of rows) {
    const { name, messages, deadLetters } = row;
    const why = whyNoWayBack(row, run);
    if (why !== null)
      left.set(sourceOf(name), [`it has ${countWithNoun(messages + deadLetters, 'message')}. ${why}`]);
    else
      for (const command of commandsFor(row, run))
        counts.set(command[1], (await run.transfer(sourceOf(command[1]), command)).messages);
  }
  await run.finish(true);
  const after = await pair.all();
  for (const [queue, moved] of counts) {
    const rest = lengthIn(after, queue) - (terms.isDryRun ? moved : 0);
    const reasons = left.get(sourceOf(queue)) ?? [];
    const causes = reasons.length > 0 ? '' : '. They are delayed, or the queue is paused or still in use';
    if (rest > 0)
      left.set(sourceOf(queue), [...reasons, `it keeps ${countWithNoun(rest, 'message')}${causes}`]);
  }
}
