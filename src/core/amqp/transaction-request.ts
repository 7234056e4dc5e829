/** The messages that a client sends to a transaction coordinator: declare and discharge. Source: AMQP 1.0 §4.2, §4.3. */
import { composite, FIELD, mandatory, oneOf, optional, type CompositeValue } from './composite.ts';
import { DESCRIPTOR } from './descriptors.ts';
import { malformedAmqp } from './errors.ts';
import { AmqpReader } from './reader.ts';
import { AmqpWriter } from './writer.ts';

const REQUEST = oneOf('declare or discharge', [
  /** `globalId` is set only for a distributed transaction. */
  composite('declare', { globalId: optional(FIELD.any) }),
  composite('discharge', { transactionId: mandatory(FIELD.binary), isRollback: FIELD.flag }),
]);

export type TransactionRequest = CompositeValue<typeof REQUEST>;

/** `payload`: the sections of a message. Throws `AmqpViolation` if its body is no request. */
export function decodeTransactionRequest(payload: Buffer): TransactionRequest {
  const reader = new AmqpReader(payload);
  // Only header, annotations and properties may come before the body.
  for (let before = 0; before <= 5 && reader.left > 0; before += 1) {
    if (reader.descriptor() !== DESCRIPTOR.amqpValue) reader.skip();
    else {
      const request = REQUEST.read(reader);
      if (request !== null) return request;
    }
  }
  throw malformedAmqp('4.2', 'a message for the coordinator that is neither declare nor discharge');
}

export function encodeTransactionRequest(request: TransactionRequest): Buffer {
  const writer = new AmqpWriter(64).descriptor(DESCRIPTOR.amqpValue);
  REQUEST.write(writer, request);
  return writer.take();
}
