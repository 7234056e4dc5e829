/** Finds, declares, purges and deletes the queues of one channel. Source: AMQP 0-9-1 §1.7. */
import {
  argumentOf,
  isQuorum,
  isServerNamed,
  QUEUE_ARGUMENTS,
  QUEUE_SETTING_KEYS,
  queueArgumentIssue,
  required,
  SERVER_NAMED,
  settingsOfArguments,
  textIn,
  writtenName,
  type Arguments,
  type QueueDeclaration,
} from '../../../base/index.ts';
import {
  DIRECT_REPLY_TO,
  replyAddressOf,
  type MethodDraft,
  type MethodOf,
} from '../../../core/amqp091/index.ts';
import type { DeclaredQueueView } from '../../../core/broker/index.ts';
import type { Declarations } from '../destinations.ts';
import { destinationRefusal, Refusal } from '../jms/errors.ts';
import { readArguments, warnOfUnknown } from './arguments.ts';
import { failedPrecondition, refused, withReply } from './errors.ts';
import { changeBinding, checkTarget, reservedName } from './exchange-methods.ts';
import type { Answer, ChannelHost } from './host.ts';

type Difference = readonly [term: string, received: unknown, current: unknown];

const NO_QUEUE = refused('NOT_FOUND', 'no previously declared queue. Name one');

export class QueueMethods {
  readonly #host: ChannelHost;
  /** The empty name stands for the queue that the channel has declared last. */
  #last: string | null = null;

  constructor(host: ChannelHost) {
    this.#host = host;
  }

  /** Calls `then` with a queue from which the client may receive. */
  withQueue(written: string, answer: Answer, then: (queue: DeclaredQueueView) => void): void {
    this.#find(written, answer, (name, queue) => {
      const denied = this.#host.client.addressing.checkQueue(name, 'receive');
      if (denied !== null || queue === null) answer(denied ?? this.#host.virtualHost.notFound('queue', name));
      else then(queue);
    });
  }

  declare(method: MethodOf<'queue.declare'>, answer: Answer): void {
    const {
      client: { addressing, context },
      virtualHost,
    } = this.#host;
    const replyAddress = replyAddressOf(method.queue);
    // Programs ask in this way whether direct reply-to is there, and whether a requester still waits.
    if (
      method.queue === DIRECT_REPLY_TO ||
      (replyAddress !== null && context.broker.hasRecipients(replyAddress))
    )
      return answer({ name: 'queue.declare-ok', queue: method.queue, consumers: 1 });
    const written =
      method.queue === '' && !method.isPassive ? SERVER_NAMED + context.random.id() : method.queue;
    this.#find(written, answer, (name, queue) => {
      const denied = addressing.checkQueue(name, 'send') && addressing.checkQueue(name, 'receive');
      if (denied !== null) return answer(denied);
      if (method.isPassive)
        return answer(queue === null ? virtualHost.notFound('queue', name) : this.#declared(name));
      const declaration = declarationOf(method);
      if (declaration instanceof Refusal) return answer(declaration);
      const compare = (found: DeclaredQueueView | null): void =>
        answer(
          found === null
            ? virtualHost.notFound('queue', name)
            : (this.#whyDifferent(found, method, declaration) ?? this.#declared(name)),
        );
      // A queue that was created on first use would be deleted when it is idle.
      const isAdopted =
        queue?.origin === 'automatic' && this.#whyDifferent(queue, method, declaration) === null;
      if (queue !== null && !isAdopted) return compare(queue);
      const failure = this.#create(name, method, declaration);
      if (failure !== null) return answer(failure);
      // An operator may have created it first.
      this.#find(written, answer, (_, created) => compare(created));
    });
  }

  bind(method: MethodOf<'queue.bind' | 'queue.unbind'>, answer: Answer): void {
    this.#find(method.queue, answer, (name) => {
      const type = method.name === 'queue.bind' ? 'bind' : 'unbind';
      const key = method.queue === '' && method.key === '' ? writtenName(name) : method.key;
      const target = { kind: 'queue', name } as const;
      changeBinding(
        this.#host,
        { type, source: method.exchange, target, key, arguments: method.arguments },
        answer,
      );
    });
  }

  purge(method: MethodOf<'queue.purge'>, answer: Answer): void {
    this.withQueue(method.queue, answer, ({ name }) => {
      const queue = required(this.#host.client.context.broker.queue(name), 'a queue that clients can name');
      this.#declarations.purge(queue, (messages) => answer({ name: 'queue.purge-ok', messages }));
    });
  }

  delete({ queue: written, ifEmpty, ifUnused }: MethodOf<'queue.delete'>, answer: Answer): void {
    const {
      client: { addressing },
      virtualHost,
    } = this.#host;
    this.#find(written, answer, (name, queue) => {
      const denied =
        addressing.checkQueue(name, 'receive') ??
        this.#checkAdmin(name, 'delete', queue === null || queue.terms?.owner !== undefined);
      if (denied !== null || queue === null) return answer(denied ?? { name: 'queue.delete-ok' });
      const { messages, consumers } = this.#countsOf(name);
      const notEmpty = (): Refusal => failedPrecondition(`${virtualHost.describe('queue', name)} not empty`);
      if (ifUnused && consumers > 0)
        return answer(failedPrecondition(`${virtualHost.describe('queue', name)} in use`));
      if (ifEmpty && messages > 0) return answer(notEmpty());
      const failure = this.#declarations.delete(queue, ifEmpty);
      if (failure !== null) return answer(destinationRefusal(failure));
      this.#declarations.find(name, (left) =>
        answer(ifEmpty && left?.queue === queue.queue ? notEmpty() : { name: 'queue.delete-ok', messages }),
      );
    });
  }

  get #declarations(): Declarations {
    return this.#host.client.context.destinations().declarations;
  }

  /** Answers by itself if the queue is another connection's, or the channel has closed meanwhile. */
  #find(
    written: string,
    answer: Answer,
    then: (name: string, queue: DeclaredQueueView | null) => void,
  ): void {
    const { client, virtualHost, isOpen } = this.#host;
    const name = written === '' ? this.#last : virtualHost.queue(written);
    if (name === null) return answer(NO_QUEUE);
    this.#declarations.find(name, (queue) => {
      const owner = queue?.terms?.owner?.container ?? client.containerId;
      if (!isOpen()) answer(null);
      else if (owner === client.containerId) then(name, queue);
      else answer(this.#locked(name));
    });
  }

  #locked(name: string): Refusal {
    const queue = this.#host.virtualHost.describe('queue', name);
    return refused(
      'RESOURCE_LOCKED',
      `cannot obtain exclusive access to locked ${queue}. It is another connection's, or was declared otherwise`,
    );
  }

  #checkAdmin(name: string, action: 'create' | 'delete', isExclusive: boolean): Refusal | null {
    return isServerNamed(name) && isExclusive ? null : this.#host.client.addressing.checkAdmin(name, action);
  }

  #create(
    name: string,
    { queue: written, isExclusive }: MethodOf<'queue.declare'>,
    declaration: QueueDeclaration,
  ): Refusal | null {
    const { client, virtualHost } = this.#host;
    const { arguments: all } = declaration;
    if (written.startsWith('amq.')) return reservedName('queue', written);
    const exchange = textIn(all, 'x-dead-letter-exchange');
    const denied =
      (isServerNamed(name) && !isExclusive ? client.addressing.checkRule(name, 'receive') : null) ??
      this.#checkAdmin(name, 'create', isExclusive) ??
      (exchange === undefined
        ? null
        : (client.addressing.checkQueue(name, 'receive') ??
          checkTarget(
            this.#host,
            virtualHost.exchange(exchange),
            textIn(all, 'x-dead-letter-routing-key') ?? null,
          )));
    if (denied !== null) return denied;
    warnOfUnknown(client, all, QUEUE_ARGUMENTS);
    const failure = this.#declarations.create(name, declaration, isExclusive ? client.owner : null);
    if (failure === null) return null;
    return failure.refusal === 'unknown'
      ? withReply('ACCESS_REFUSED', destinationRefusal(failure))
      : destinationRefusal(failure);
  }

  #whyDifferent(
    { name, terms }: DeclaredQueueView,
    { isExclusive }: MethodOf<'queue.declare'>,
    given: QueueDeclaration,
  ): Refusal | null {
    if (isExclusive !== (terms?.owner !== undefined)) return this.#locked(name);
    const difference = terms?.declaration
      ? differenceOf(given, terms.declaration)
      : this.#differenceFromSettings(name, given);
    return difference && this.#host.virtualHost.inequivalent('queue', name, difference);
  }

  /** For a queue that no such client has created. Each argument must ask for what its settings do anyway. */
  #differenceFromSettings(
    name: string,
    { isAutoDelete, arguments: all }: QueueDeclaration,
  ): Difference | null {
    const { client, virtualHost } = this.#host;
    const { policy } = required(client.context.broker.queue(name), 'a queue that clients can name');
    if (isAutoDelete) return ['auto_delete', true, false];
    if (argumentOf(all, 'x-expires') !== undefined)
      return ['x-expires', argumentOf(all, 'x-expires'), undefined];
    const wanted = settingsOfArguments(all, virtualHost.prefix);
    const key = QUEUE_SETTING_KEYS.find((one) => (wanted[one] ?? policy[one]) !== policy[one]);
    return key === undefined ? null : [key, wanted[key], policy[key]];
  }

  #countsOf(name: string): Readonly<{ messages: number; consumers: number }> {
    const queue = this.#host.client.context.broker.queue(name);
    return { messages: queue?.source.undelivered ?? 0, consumers: queue?.dispatcher.consumerCount ?? 0 };
  }

  #declared(name: string): MethodDraft {
    this.#last = name;
    this.#declarations.lifetimes.used(name);
    return { name: 'queue.declare-ok', queue: writtenName(name), ...this.#countsOf(name) };
  }
}

function declarationOf({
  isDurable,
  isAutoDelete,
  isExclusive,
  arguments: table,
}: MethodOf<'queue.declare'>): QueueDeclaration | Refusal {
  const all = readArguments(table);
  if (all instanceof Refusal) return all;
  const issue = queueArgumentIssue(all);
  // RabbitMQ stores no exclusive queue, so it ignores that flag.
  return issue === null
    ? { isDurable: isDurable && !isExclusive, isAutoDelete, arguments: all }
    : failedPrecondition(issue);
}

const comparedValue = (all: Arguments, name: string): unknown =>
  name === 'x-queue-type' ? (isQuorum(all) ? 'quorum' : 'classic') : argumentOf(all, name);

function differenceOf(given: QueueDeclaration, stored: QueueDeclaration): Difference | null {
  const terms: Difference[] = [
    ['durable', given.isDurable, stored.isDurable],
    ['auto_delete', given.isAutoDelete, stored.isAutoDelete],
    ...QUEUE_ARGUMENTS.map(
      (name) => [name, comparedValue(given.arguments, name), comparedValue(stored.arguments, name)] as const,
    ),
  ];
  return terms.find(([, received, current]) => received !== current) ?? null;
}
