/** Checks a queued message against the conditions of an operator. */
import { isDefaultExchange, isRoutedAddress, STEP_BYTES } from '../../../base/index.ts';
import {
  storedPublication,
  cachedFieldsOf,
  fromDeadLetter,
  isSelected,
  queuedBytes,
  stepsToSelect,
  queueAddress,
  decodeMessageProperties,
  type Broker,
  type MessageContent,
  type QueuedMessage,
} from '../../../core/broker/index.ts';
import type { Selector } from '../../../core/selector/index.ts';
import { bodyIncludes, jmsViewOf, shownBodyOf } from '../../../core/translation/index.ts';

/** A message must meet all of them. */
export type MessageConditions = Readonly<{
  /** Its JMSMessageID, with or without the prefix that JMS adds. */
  id?: string | undefined;
  selector?: Selector | undefined;
  /** A part of its body. */
  text?: string | undefined;
  /** A part of its body, headers or properties, in upper or lower case. */
  anywhere?: string | undefined;
  /** See `DeadLetterQueues.locate`. */
  isOwn?: ((content: MessageContent) => boolean) | undefined;
  /** Wall times. A dead letter has arrived when it became one. */
  arrivedBefore?: number | undefined;
  arrivedAfter?: number | undefined;
}>;

/** This many steps of a selector count as one. */
const SELECTOR_STEPS = 200;
/** Decoding a whole message costs this much more than reading it. */
const ANYWHERE_FACTOR = 8;
const ID_PREFIXES = [
  '',
  'ID:',
  ...['NO_PREFIX', 'STRING', 'UUID', 'ULONG', 'BINARY'].map((type) => `ID:AMQP_${type}:`),
];
const UTF8 = new TextDecoder();
const ALL = { count: Infinity, bytes: Infinity };

export class MessageMatcher {
  readonly #headers: Broker['headers'];
  readonly #conditions: MessageConditions;
  readonly #hasDeadLetters: boolean;
  readonly #ids: readonly unknown[] | null;
  readonly #text: Buffer | null;

  constructor(headers: Broker['headers'], conditions: MessageConditions, hasDeadLetters: boolean) {
    const { id, text } = conditions;
    this.#headers = headers;
    this.#conditions = conditions;
    this.#hasDeadLetters = hasDeadLetters;
    this.#ids = id === undefined ? null : ID_PREFIXES.map((prefix) => prefix + id);
    this.#text = text === undefined ? null : Buffer.from(text);
  }

  /** Returns the cost of `matches`. Call it first. */
  stepsFor(queued: QueuedMessage): number {
    const { selector, anywhere } = this.#conditions;
    const selectorSteps = selector === undefined ? 0 : stepsToSelect(selector, queued.message, this.#headers);
    return (
      (1 + queuedBytes(queued) / STEP_BYTES) * (anywhere === undefined ? 1 : ANYWHERE_FACTOR) +
      selectorSteps / SELECTOR_STEPS
    );
  }

  /** Without conditions, it reads no body. */
  matches(queued: QueuedMessage): boolean {
    const { selector, anywhere } = this.#conditions;
    return (
      this.hasOrigin(queued) &&
      this.#isInPeriod(queued) &&
      (this.#ids === null ||
        this.#ids.includes(cachedFieldsOf(queued.message, this.#headers)('JMSMessageID'))) &&
      (selector === undefined || isSelected(selector, queued.message, this.#headers)) &&
      (this.#text === null || bodyIncludes(queued.message, this.#text)) &&
      (anywhere === undefined || hasAnywhere(queued.message.content, anywhere.toLowerCase()))
    );
  }

  hasOrigin(queued: QueuedMessage): boolean {
    const { isOwn } = this.#conditions;
    return isOwn === undefined || isOwn(queued.message);
  }

  /** A message whose arrival was not recorded is in no period. */
  #isInPeriod(queued: QueuedMessage): boolean {
    const { arrivedBefore = Infinity, arrivedAfter = -Infinity } = this.#conditions;
    if (arrivedBefore === Infinity && arrivedAfter === -Infinity) return true;
    const { message } = queued;
    const letter = this.#hasDeadLetters ? fromDeadLetter(message.content).letter : null;
    const at = this.#headers.toWall(letter?.at ?? message.arrivedAt ?? NaN);
    return at < arrivedBefore && at > arrivedAfter;
  }
}

function hasAnywhere(content: MessageContent, lowerCase: string): boolean {
  // A map or list is shown as JSON, which escapes some characters.
  const escaped = JSON.stringify(lowerCase).slice(1, -1);
  return textsOf(content).some((text) => {
    const lower = text?.toLowerCase() ?? '';
    return lower.includes(lowerCase) || (escaped !== lowerCase && lower.includes(escaped));
  });
}

/** Leaves out the name of the queue, which all its messages would match. */
function textsOf(content: MessageContent): (string | null)[] {
  const original = fromDeadLetter(content).content;
  const { address, properties } = original;
  const topic = address.startsWith(queueAddress('')) || isRoutedAddress(address) ? null : address;
  const publication = storedPublication(content);
  const route = publication && !isDefaultExchange(publication.exchange) ? Object.values(publication) : [];
  const common = [UTF8.decode(shownBodyOf(original).payload), topic, ...route];
  if (content.header !== undefined) {
    const jms = jmsViewOf(content, ALL);
    return [
      ...common,
      jms.messageId,
      jms.correlationId,
      jms.replyTo,
      jms.jmsType,
      ...jms.properties.map(({ value }) => value),
    ];
  }
  const { contentType, responseTopic, correlationData, user } = decodeMessageProperties(properties, ALL);
  return [
    ...common,
    contentType,
    responseTopic,
    correlationData && UTF8.decode(correlationData),
    ...user.map(({ value }) => value),
  ];
}
