/**
 * AMQP 1.0 without sockets, clock or broker. `AmqpReader` and `AmqpWriter` are the codec for its values.
 */
export { DESCRIPTOR, descriptorCode, UNKNOWN_DESCRIPTOR } from './descriptors.ts';
export { AmqpViolation, CONDITION, malformedAmqp, overAmqpLimit } from './errors.ts';
export { AmqpReader, decodeAmqpValue } from './reader.ts';
export {
  amqp,
  amqpNumber,
  amqpText,
  amqpTypeOf,
  NO_FIELDS,
  type AmqpDescribed,
  type AmqpEntry,
  type AmqpFields,
  type AmqpValue,
} from './value.ts';
export { AmqpWriter, encodeAmqpValue } from './writer.ts';
export { amqpIdText, AmqpMessage, NO_SECTION, unlessMalformed, type AmqpProperties } from './message.ts';
