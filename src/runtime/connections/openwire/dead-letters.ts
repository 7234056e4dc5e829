/** What ActiveMQ's programs expect of a dead letter: the whole cause of its failure, and the queue that it has failed in. */
import { fromDeadLetter, isDeadLetter, queueAddress, type Message } from '../../../core/broker/index.ts';
import type { CommandOf } from '../../../core/openwire/index.ts';
import {
  mergeAnnotations,
  splitAddress,
  valueIn,
  type WrittenAddress,
} from '../../../core/translation/index.ts';
import type { Destinations } from '../destinations.ts';
import { rejectionText } from '../jms/consumer.ts';

const CAUSE_ANNOTATION = 'x-opt-failure-cause';
/** In characters, so that the annotation can be stored. A longer cause loses its middle. */
const CAUSE_LENGTH_MAX = 1_300;

type Cause = CommandOf<'MessageAck'>['cause'];

/** Returns the short reason for operators. The whole policy would push the program's exception out of it. */
export const reasonFor = (cause: Cause): string =>
  rejectionText(
    cause?.message?.replace(/:\s?RedeliveryPolicy \{.{0,2000}?\}/, '').replace(', cause:null', ''),
  );

/** Returns the annotations that keep the cause, in the form of Java's `toString`; undefined if the server has no space. */
export function annotationsFor(cause: Cause, destinations: Destinations): Uint8Array | undefined {
  if (cause === null) return undefined;
  const text = [cause.className, cause.message].filter((part) => part !== null).join(': ');
  const half = CAUSE_LENGTH_MAX / 2;
  const kept = text.length > CAUSE_LENGTH_MAX ? `${text.slice(0, half)}...${text.slice(-half)}` : text;
  const bytes = mergeAnnotations(null, new Map([[CAUSE_ANNOTATION, kept]]));
  return bytes !== null && destinations.quotas.admitAnnotations(bytes.length) === null ? bytes : undefined;
}

export const causeIn = (annotations: Uint8Array | null) =>
  annotations && valueIn(annotations, CAUSE_ANNOTATION);

/** For a dead letter of a queue, that queue, even if a topic has filled it. */
export function failedIn(message: Message): WrittenAddress | null {
  const name = isDeadLetter(message) ? fromDeadLetter(message.content).letter?.queue : undefined;
  return name === undefined || name.includes('#') ? null : splitAddress(queueAddress(name));
}
