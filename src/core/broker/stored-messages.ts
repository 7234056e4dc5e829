/** Lists the messages in a stored state, for people who examine a store that is no longer in use. */
import { SharedBodies } from './checkpoint/shared-bodies.ts';
import {
  counterFrom,
  firstKeyOf,
  stateKey,
  KINDS,
  numberInKey,
  opIdInKey,
  opIdText,
} from './checkpoint/keys.ts';
import type { StateReader } from './checkpoint/state-reader.ts';
import { unpackPage } from './checkpoint/stored-page.ts';
import type { Message, OpId } from './operations/message.ts';
import { retainedFrom } from './retained/retained-store.ts';

/**
 * Yields queued messages, then retained ones. A message in several queues comes once for each. Iterate
 * without awaiting.
 */
export function* storedMessages(reader: StateReader): Generator<Message> {
  const bodies = new SharedBodies(reader);
  let queue = '';
  let first = 0;
  for (const { key, value } of reader.range(firstKeyOf(KINDS.page), firstKeyOf(KINDS.page + 1))) {
    const opId = opIdInKey(key);
    if (opIdText(opId) !== queue) first = firstIn(reader, opId);
    queue = opIdText(opId);
    // A page also keeps settled messages, whose bodies may be gone.
    for (const paged of unpackPage(numberInKey(key), value, bodies))
      if (paged.number >= first) yield paged.message;
  }
  for (const { key, value } of reader.range(firstKeyOf(KINDS.retained), firstKeyOf(KINDS.retained + 1)))
    yield retainedFrom(opIdInKey(key), value).message ?? bodies.get(opIdInKey(key));
}

/** The number of the queue's oldest message. A queue without a counter has ended, so it has no messages. */
function firstIn(reader: StateReader, queue: OpId): number {
  const counter = reader.get(stateKey('counter', queue));
  return counter === null ? Infinity : counterFrom(counter).first;
}
