/** OpenWire, the protocol of ActiveMQ's own clients, without sockets, clock or broker. Source: docs/clients/openwire.md. */
export {
  ACK,
  DESTINATION,
  TRANSACTION,
  type Command,
  type CommandDraft,
  type CommandOf,
  type MessageId,
  type OpenWireMessage,
  type XaTransactionId,
} from './commands.ts';
export { encodeEntries } from './primitives.ts';
export { malformed } from './errors.ts';
export { commandPieces, encodeCommand, OpenWireDecoder } from './frames.ts';
export {
  deliveredContent,
  deliveryIdOf,
  fromOpenWire,
  idText,
  markIn,
  isOpenWireId,
  isSameMessage,
  readable,
  toOpenWire,
} from './messages.ts';
export { wireFormatInfo, wireFormatOf, type WireFormat } from './wire-format.ts';
export { xidFrom, xidText } from './xid.ts';
