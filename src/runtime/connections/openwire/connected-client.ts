/** A connected OpenWire client, from its ConnectionInfo to its end. It passes each command to the part that it is for. */
import { countWithNoun } from '../../../base/index.ts';
import type { ConsumerEnd } from '../../../core/broker/index.ts';
import { DESTINATION, type Command, type CommandOf } from '../../../core/openwire/index.ts';
import { parseAddress, writtenText } from '../../../core/translation/index.ts';
import { describeClient } from '../../access/index.ts';
import { destinationRefusal, invalidAddress, overLimit, quoted, Refusal } from '../jms/errors.ts';
import { openProducer, unsubscribe } from '../jms/open-link.ts';
import { Temporaries } from '../jms/temporaries.ts';
import { isTemporaryAdvisory, type Advisories } from './advisories.ts';
import type { Request } from './answers.ts';
import type { OpenWireHost } from './host.ts';
import { Session } from './session.ts';
import { OpenWireTransactions } from './transactions.ts';

const WATCHES_MAX = 16;

type Done = (refused?: Refusal | null) => void;

export class ConnectedClient {
  readonly #host: OpenWireHost;
  readonly #advisories: Advisories;
  readonly #transactions: OpenWireTransactions;
  readonly #temporaries: Temporaries;
  /** A session begins with its first use. */
  readonly #sessions = new Map<number, Session>();
  /** The functions that end its consumers of advisories, by `session:value`. */
  readonly #watches = new Map<string, () => void>();

  constructor(host: OpenWireHost, advisories: Advisories) {
    this.#host = host;
    this.#advisories = advisories;
    this.#transactions = new OpenWireTransactions(host);
    this.#temporaries = new Temporaries(host.client);
  }

  /** A command that opens or reads something must see the messages that were sent before it without waiting. */
  handle(command: Exclude<Command, { kind: 'WireFormatInfo' }>): void {
    const { answer, client, flow, replay } = this.#host;
    if (!replay.admits(command)) return;
    this.#transactions.onCommand(command);
    if ('producerId' in command && 'transactionId' in command)
      return this.#inSession(command, command.producerId, (session) =>
        session.send(command, this.#transactions.join(command.transactionId, session)),
      );
    switch (command.kind) {
      case 'MessageAck':
        return this.#inSession(command, command.consumerId, (session) => {
          const refused = this.#transactions.acknowledge(command, session);
          if (!command.responseRequired) return;
          if (command.transactionId === null) client.whenCommitted(() => answer(command));
          else answer(command, refused);
        });
      case 'TransactionInfo':
        return this.#transactions.step(command);
      case 'ProducerInfo':
        return this.#inSession(command, command.producerId, (session) => session.addProducer(command));
      case 'ConsumerInfo':
        if (isTemporaryAdvisory(command.destination)) return this.#watch(command);
        return flow.afterSends(() =>
          this.#inSession(command, command.consumerId, (session) => session.addConsumer(command)),
        );
      case 'MessagePull':
      case 'ConsumerControl': {
        const consumer = this.#sessions
          .get(command.consumerId.session)
          ?.consumers.get(command.consumerId.value);
        if (command.kind === 'ConsumerControl') consumer?.setPrefetch(command.prefetch);
        else if (command.timeout < 0) flow.afterSends(() => consumer?.pull(-1));
        else consumer?.pull(command.timeout);
        return answer(command);
      }
      case 'RemoveInfo':
        this.remove(command.id, command.lastDelivered);
        return command.responseRequired ? client.whenCommitted(() => answer(command)) : undefined;
      case 'DestinationInfo':
        return this.#alone(command, (done) => this.#changeDestination(command, done));
      case 'RemoveSubscriptionInfo':
        return this.#alone(command, (done) =>
          unsubscribe(
            client,
            { owner: client.owner, name: command.subscriptionName ?? '', isGlobal: false },
            done,
          ),
        );
      case 'KeepAliveInfo':
        return;
      case 'FlushCommand':
        return flow.afterSends(() => answer(command));
      default:
        return answer(command);
    }
  }

  /** Closes what has this ID, and all that is in it. `lastSeen`: see `Consumer.remove`. */
  remove(id: CommandOf<'RemoveInfo'>['id'], lastSeen: number): void {
    if (id.kind === 'ProducerId') return this.#sessions.get(id.session)?.removeProducers([id.value]);
    const only = id.kind === 'ConsumerId' ? id.value : null;
    const total = this.#host.client.consumers;
    for (const number of id.kind === 'ConnectionId' ? this.#sessions.keys() : [id.session]) {
      this.#unwatch((key) => (only === null ? key.startsWith(`${number}:`) : key === `${number}:${only}`));
      const session = this.#sessions.get(number);
      if (session === undefined) continue;
      const isAlone = only !== null || (id.kind === 'SessionId' ? session.consumers.size : total) === 1;
      for (const value of only === null ? session.consumers.keys() : [only]) {
        const consumer = session.consumers.get(value);
        if (consumer !== undefined) this.#transactions.keepOutcomesOf(consumer);
        consumer?.remove(lastSeen, isAlone);
        session.consumers.delete(value);
      }
      if (only !== null) return;
      session.removeProducers();
      this.#sessions.delete(number);
    }
  }

  /** `mayReturn`: as in `Temporaries.close`. */
  close(end: ConsumerEnd, mayReturn: boolean): void {
    for (const session of this.#sessions.values()) {
      for (const consumer of session.consumers.values()) consumer.close(end);
      session.removeProducers();
    }
    this.#sessions.clear();
    this.#unwatch(() => true);
    this.#transactions.end(end);
    this.#temporaries.close(mayReturn);
  }

  #inSession(
    request: Request & Partial<Pick<CommandOf<'MessageAck'>, 'transactionId'>>,
    id: Readonly<{ session: number }>,
    action: (session: Session) => void,
  ): void {
    let session = this.#sessions.get(id.session);
    if (session === undefined) {
      const max = this.#host.client.context.amqp.sessionsMax;
      // Session -1 is the library's own.
      if (id.session !== -1 && this.#sessions.size - Number(this.#sessions.has(-1)) >= max) {
        const why = overLimit(`the connection has ${max} sessions (amqp.sessionsMax). Close some`);
        this.#transactions.fail(request.transactionId ?? null, why);
        return this.#host.answer(request, why);
      }
      this.#sessions.set(id.session, (session = new Session(this.#host)));
    }
    action(session);
  }

  /** Reads nothing more until the request has its answer. */
  #alone(request: Request, action: (done: Done) => void): void {
    const { flow, answer } = this.#host;
    flow.afterSends(() => {
      const resume = flow.pause();
      action((refused) => {
        answer(request, refused);
        resume();
      });
    });
  }

  #watch(info: CommandOf<'ConsumerInfo'>): void {
    const host = this.#host;
    const key = `${info.consumerId.session}:${info.consumerId.value}`;
    if (this.#watches.size >= WATCHES_MAX)
      return host.answer(
        info,
        overLimit(`the connection has ${WATCHES_MAX} consumers of advisories. Close some`),
      );
    if (!this.#watches.has(key)) this.#watches.set(key, this.#advisories.watch({ host, info }));
    host.answer(info);
  }

  #unwatch(isMeant: (key: string) => boolean): void {
    for (const [key, end] of this.#watches) if (isMeant(key) && this.#watches.delete(key)) end();
  }

  #changeDestination({ destination: written, operation }: CommandOf<'DestinationInfo'>, done: Done): void {
    const { client, info, announce } = this.#host;
    const { kind, name } = written;
    const isAdded = operation === DESTINATION.add;
    // A topic exists without being created.
    if (kind === 'topic') return done();
    if (kind === 'queue') return this.#changeQueue(writtenText(written), isAdded, done);
    if (!isAdded) return this.#temporaries.remove(name, done);
    const previous = parseAddress(writtenText(written), null, 'send', client.addressing.naming);
    if ('why' in previous) return done(invalidAddress(previous.why));
    if (!name.startsWith(`${info.connectionId.connection}:`) || name.includes('/'))
      return done(
        invalidAddress(
          "the name of a temporary destination must start with its connection's ID, and have no /",
        ),
      );
    this.#temporaries.open(name, { kind, previous, isNamed: true }, (result) => {
      if (result instanceof Refusal) return done(result);
      announce(written);
      done();
    });
  }

  #changeQueue(address: string, isAdded: boolean, done: Done): void {
    const { client } = this.#host;
    const { log, destinations } = client.context;
    const queue = client.addressing.resolve(address, null, isAdded ? 'send' : 'receive');
    if (queue instanceof Refusal) return done(queue);
    // Nothing keeps the new queue open.
    if (isAdded)
      return openProducer(
        client,
        queue,
        { isWanted: () => true, refuse: done, onDeleted: () => undefined },
        () => (done(), false),
      );
    const denied = client.addressing.checkAdmin(queue.name, 'delete');
    if (denied !== null) return done(denied);
    const messages = client.context.broker.queues.get(queue.name)?.queue.length;
    destinations().removeUnread(queue.name, (refused) => {
      if (refused === null && messages !== undefined)
        log.write({
          level: 'info',
          text: `A client (${describeClient(client.owner.user, client.containerId)}) has deleted the queue ${quoted(queue.name)} with ${countWithNoun(messages, 'message')}`,
        });
      done(refused && destinationRefusal(refused));
    });
  }
}
