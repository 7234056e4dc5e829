/** AMQP 0-9-1, RabbitMQ's protocol, without sockets, clock or broker: its frames, and the stored form of its messages. */
export { Amqp091Decoder, isAmqp091Header, AMQP_091_HEADER, type Command, type Content } from './decoder.ts';
export { REPLY, replyOfCode, type ReplyName } from './errors.ts';
export { argumentsOf, readTable, tableOf } from './fields.ts';
export {
  contentFrames,
  fitsFrame,
  FRAME_BYTES_MAX,
  FRAME_BYTES_MIN,
  HEARTBEAT,
  methodFrame,
} from './frames.ts';
export { deliveredContent, DIRECT_REPLY_TO, replyAddressOf, storedSections, ttlOf } from './messages.ts';
export { idsOf, type Method, type MethodDraft, type MethodOf } from './methods.ts';
export { Properties } from './properties.ts';
