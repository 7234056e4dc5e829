/** The host of an AMQP link: what producers, consumers and coordinators need from their client. */
import type { AmqpError, AmqpLink } from '../../../core/amqp/index.ts';
import type { Refusal } from '../jms/errors.ts';
import type { JmsClient } from '../jms/jms-client.ts';
import type { Link } from '../jms/link.ts';
import type { ClientExceptions } from './client-exceptions.ts';

/** A producer or consumer that is attached. */
export interface HostedLink extends Link {
  readonly link: AmqpLink;
}

export interface LinkHost extends JmsClient {
  readonly exceptions: ClientExceptions;
  /** Logs the refusal, and returns it in the form for the client. */
  report(refusal: Refusal): AmqpError;
  /** It has the number of the connection, so that one from before a failover is unknown, and then its own. */
  nextTransactionId(): Buffer;
}

export const transactionKey = (id: Buffer): string => id.toString('latin1');
