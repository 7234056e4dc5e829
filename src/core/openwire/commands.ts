/** The commands of OpenWire with their fields in order, which are the same in versions 10 to 12. */
import {
  array,
  boolean,
  byte,
  bytes,
  exception,
  ignoredArray,
  int,
  long,
  name,
  oneOf,
  optional,
  present,
  structure,
  text,
  type DraftOf,
  type Field,
  type ValueOf,
} from './fields.ts';

export const VERSIONS = { min: 10, max: 12 } as const;
export const ACK = {
  delivered: 0,
  poison: 1,
  standard: 2,
  redelivered: 3,
  individual: 4,
  unmatched: 5,
  expired: 6,
} as const;
/** `commit` has one phase. A local transaction has only that, `begin` and `rollback`. */
export const TRANSACTION = {
  begin: 0,
  prepare: 1,
  commit: 2,
  commitPrepared: 3,
  rollback: 4,
  recover: 5,
  forget: 6,
  end: 7,
} as const;
export const DESTINATION = { add: 0, remove: 1 } as const;

const CONNECTION_ID = structure(120, 'ConnectionId', { connection: name });
const SESSION_ID = structure(121, 'SessionId', { connection: name, session: long });
const CONSUMER_ID = structure(122, 'ConsumerId', { connection: name, session: long, value: long });
const PRODUCER_ID = structure(123, 'ProducerId', { connection: name, value: long, session: long });

const connectionId = optional(oneOf(CONNECTION_ID));
const consumerId = present(oneOf(CONSUMER_ID));
const producerId = present(oneOf(PRODUCER_ID));
const brokerId = optional(oneOf(structure(124, 'BrokerId', { value: text })));
const brokerPath = ignoredArray(brokerId);
const messageId = optional(
  oneOf(
    structure(110, 'MessageId', {
      textView: text,
      producerId: optional(oneOf(PRODUCER_ID)),
      sequence: long,
      brokerSequence: long,
    }),
  ),
);
const XA_ID = structure(112, 'XaTransactionId', { format: int, global: bytes, branch: bytes });
const transactionId = optional(
  oneOf(structure(111, 'LocalTransactionId', { value: long, connectionId }), XA_ID),
);
const DESTINATIONS = oneOf(
  structure(100, 'queue', { name }),
  structure(101, 'topic', { name }),
  structure(102, 'temporaryQueue', { name }),
  structure(103, 'temporaryTopic', { name }),
);
const destination = optional(DESTINATIONS);
const magic: Field<null> = {
  read: (reader) => (reader.advance(8), null),
  write: (writer) => writer.raw(Buffer.from('ActiveMQ')),
};

const BASE = { commandId: int, responseRequired: boolean };
const DESTINATION_INFO = structure(8, 'DestinationInfo', {
  ...BASE,
  connectionId,
  destination: present(DESTINATIONS),
  operation: byte,
  timeout: long,
  brokerPath,
});

const MESSAGE_START = { ...BASE, producerId, destination: present(DESTINATIONS), transactionId };
const MESSAGE = {
  ...MESSAGE_START,
  originalDestination: destination,
  messageId,
  originalTransactionId: transactionId,
  groupId: text,
  groupSequence: int,
  correlationId: text,
  isPersistent: boolean,
  expiration: long,
  priority: byte,
  replyTo: destination,
  timestamp: long,
  type: text,
  content: bytes,
  properties: bytes,
  dataStructure: optional(oneOf(DESTINATION_INFO)),
  targetConsumerId: optional(oneOf(CONSUMER_ID)),
  isCompressed: boolean,
  redeliveryCounter: int,
  brokerPath,
  arrival: long,
  userId: text,
  isFromBridge: boolean,
  isDroppable: boolean,
  cluster: brokerPath,
  brokerInTime: long,
  brokerOutTime: long,
  isFirstOfGroup: boolean,
};
const MESSAGES = [
  structure(23, 'Message', MESSAGE),
  structure(24, 'BytesMessage', MESSAGE),
  structure(25, 'MapMessage', MESSAGE),
  structure(26, 'ObjectMessage', MESSAGE),
  structure(27, 'StreamMessage', MESSAGE),
  structure(28, 'TextMessage', MESSAGE),
] as const;
/** Enough of a message to refuse it. */
export const BLOB = structure(29, 'BlobMessage', MESSAGE_START);

const brokerInfo = (peer: Field<unknown, never>) =>
  structure(2, 'BrokerInfo', {
    ...BASE,
    brokerId,
    url: text,
    peers: ignoredArray(optional(peer)),
    name: text,
    isBackup: boolean,
    isPrimary: boolean,
    isFaultTolerant: boolean,
    isDuplex: boolean,
    isNetwork: boolean,
    connectionNumber: long,
    uploadUrl: text,
    networkProperties: text,
  });

/** Commands that ActiveMQ takes from a client without doing anything. The rest of their fields is not read. */
const IGNORED = [32, 65, 90, 92].map((code) => structure(code, 'Ignored', BASE));

const [KEEP_ALIVE, MESSAGE_ACK, MESSAGE_PULL] = [10, 22, 20];

export const COMMAND = oneOf(
  structure(1, 'WireFormatInfo', { magic, version: int, properties: bytes }),
  brokerInfo(oneOf(brokerInfo(oneOf()))),
  structure(3, 'ConnectionInfo', {
    ...BASE,
    connectionId: present(oneOf(CONNECTION_ID)),
    clientId: text,
    password: text,
    userName: text,
    brokerPath,
    isBackupConnector: boolean,
    isManageable: boolean,
    isClientPrimary: boolean,
    isFaultTolerant: boolean,
    isReconnect: boolean,
    clientIp: text,
  }),
  structure(4, 'SessionInfo', { ...BASE, sessionId: present(oneOf(SESSION_ID)) }),
  structure(5, 'ConsumerInfo', {
    ...BASE,
    consumerId,
    isBrowser: boolean,
    destination: present(DESTINATIONS),
    prefetch: int,
    pendingMax: int,
    dispatchAsync: boolean,
    selector: text,
    clientId: text,
    subscriptionName: text,
    isNoLocal: boolean,
    isExclusive: boolean,
    isRetroactive: boolean,
    priority: byte,
    brokerPath,
    predicate: optional(oneOf()),
    isNetwork: boolean,
    optimizesAcks: boolean,
    hasNoRangeAcks: boolean,
    networkPath: ignoredArray(consumerId),
  }),
  structure(6, 'ProducerInfo', {
    ...BASE,
    producerId,
    destination,
    brokerPath,
    dispatchAsync: boolean,
    windowSize: int,
  }),
  structure(7, 'TransactionInfo', { ...BASE, connectionId, transactionId, step: byte }),
  DESTINATION_INFO,
  structure(9, 'RemoveSubscriptionInfo', { ...BASE, connectionId, subscriptionName: text, clientId: text }),
  structure(KEEP_ALIVE, 'KeepAliveInfo', BASE),
  structure(11, 'ShutdownInfo', BASE),
  structure(12, 'RemoveInfo', {
    ...BASE,
    id: present(oneOf(CONNECTION_ID, SESSION_ID, CONSUMER_ID, PRODUCER_ID)),
    lastDelivered: long,
  }),
  structure(14, 'ControlCommand', { ...BASE, command: text }),
  structure(15, 'FlushCommand', BASE),
  structure(16, 'ConnectionError', { ...BASE, exception, connectionId }),
  structure(17, 'ConsumerControl', {
    ...BASE,
    destination,
    close: boolean,
    consumerId,
    prefetch: int,
    flush: boolean,
    start: boolean,
    stop: boolean,
  }),
  structure(18, 'ConnectionControl', {
    ...BASE,
    close: boolean,
    exit: boolean,
    isFaultTolerant: boolean,
    resume: boolean,
    suspend: boolean,
    connectedBrokers: text,
    reconnectTo: text,
    rebalance: boolean,
    token: bytes,
  }),
  structure(19, 'ProducerAck', { ...BASE, producerId, size: int }),
  structure(MESSAGE_PULL, 'MessagePull', {
    ...BASE,
    consumerId,
    destination,
    timeout: long,
    correlationId: text,
    messageId,
  }),
  structure(21, 'MessageDispatch', {
    ...BASE,
    consumerId,
    destination,
    message: optional(oneOf(...MESSAGES)),
    redeliveryCounter: int,
  }),
  structure(MESSAGE_ACK, 'MessageAck', {
    ...BASE,
    destination,
    transactionId,
    consumerId,
    ackType: byte,
    first: messageId,
    last: messageId,
    count: int,
    cause: exception,
  }),
  ...MESSAGES,
  BLOB,
  structure(30, 'Response', { ...BASE, correlationId: int }),
  structure(31, 'ExceptionResponse', { ...BASE, correlationId: int, exception }),
  structure(33, 'DataArrayResponse', { ...BASE, correlationId: int, xids: array(present(oneOf(XA_ID))) }),
  structure(34, 'IntegerResponse', { ...BASE, correlationId: int, result: int }),
  ...IGNORED,
);

/** See `ProtocolHandler.nextInput`. */
export function inputOf(code: number): 'message' | 'control' | 'other' {
  if (code >= MESSAGES[0].code && code <= BLOB.code) return 'message';
  return code === MESSAGE_ACK || code === MESSAGE_PULL || code === KEEP_ALIVE ? 'control' : 'other';
}

/** A message that is too large to be read. */
type Oversized = Omit<ValueOf<typeof BLOB>, 'kind'> & Readonly<{ kind: 'Oversized'; size: number }>;

export type Command = ValueOf<typeof COMMAND> | Oversized;
export type CommandOf<Kind extends Command['kind']> = Extract<Command, { kind: Kind }>;
export type CommandDraft = DraftOf<typeof COMMAND>;
export type OpenWireMessage = ValueOf<(typeof MESSAGES)[number]>;
export type MessageDraft = DraftOf<(typeof MESSAGES)[number]>;
export type MessageId = NonNullable<ValueOf<typeof messageId>>;
export type XaTransactionId = ValueOf<typeof XA_ID>;
