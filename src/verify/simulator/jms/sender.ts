/** A sender without transactions. As Qpid JMS does, it sends messages without an outcome again on the next connection. */
import { CONDITION, type AmqpClientLink } from '../../../core/amqp/index.ts';
import type { JmsSession } from './failover-connection.ts';
import type { JmsMessage } from './jms-log.ts';
import { encodeJmsMessage } from './message-bytes.ts';

/** `full`: a disk has no space. `gone`: the temporary queue for a reply has been deleted. */
type OnResult = (result: 'accepted' | 'full' | 'gone') => void;

export class JmsSender {
  readonly #unsettled = new Map<JmsMessage, OnResult>();
  #attached: Readonly<{ session: JmsSession; link: AmqpClientLink }> | null = null;

  /** The number of messages without an outcome. */
  get unsettled(): number {
    return this.#unsettled.size;
  }

  /** Attaches an anonymous link. */
  attach(session: JmsSession): void {
    this.#attached = { session, link: session.client.sender(null, session.linkEvents) };
    for (const [message, onResult] of this.#unsettled) this.send(message, onResult);
  }

  send(message: JmsMessage, onResult: OnResult = () => undefined): void {
    this.#unsettled.set(message, onResult);
    if (this.#attached === null) return;
    const { session, link } = this.#attached;
    const { client, clientId, log, random } = session;
    const bytes = encodeJmsMessage(
      log.addCopy(message, clientId).text,
      { duplicateId: null, ...message },
      random,
    );
    client.send(link, bytes, (outcome) => {
      this.#unsettled.delete(message);
      if (outcome?.type === 'accepted') {
        log.wasAccepted(message);
        return onResult('accepted');
      }
      const error = outcome?.type === 'rejected' ? outcome.error : null;
      if (error?.condition === CONDITION.resourceLimitExceeded) return onResult('full');
      if (error?.condition === CONDITION.notFound && message.kind === 'reply') return onResult('gone');
      log.events.reportViolation(
        `${clientId} can't send ${message.id}: ${error?.description ?? outcome?.type}`,
      );
    });
  }
}
