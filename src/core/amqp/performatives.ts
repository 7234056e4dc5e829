/**
 * The performatives, which are the bodies of frames. Transfer, disposition and flow come with every message, so they
 * have readers of their own, which are faster than the tables. Source: AMQP 1.0 §2.7, §5.3.3.
 */
import {
  composite,
  enumerated,
  FIELD,
  mandatory,
  oneOf,
  optional,
  present,
  withDefault,
  type CompositeValue,
  type FieldCodec,
} from './composite.ts';
import { ERROR_FIELD, STATE_FIELD } from './delivery-state.ts';
import type { AmqpReader } from './reader.ts';
import { COORDINATOR, SOURCE, TARGET } from './terminus.ts';
import { NO_FIELDS } from './value.ts';

const UINT_MAX = 0xffff_ffff;
const EXTENSIONS = { offered: FIELD.symbols, desired: FIELD.symbols, properties: FIELD.fields };
const RECEIVER_SETTLE_MODE = enumerated('rcv-settle-mode', ['first', 'second']);

/** A map whose content is of no use, because deliveries are never resumed. True if it is there. */
const UNREAD_MAP: FieldCodec<boolean> = {
  read(reader) {
    if (reader.skipNull()) return null;
    reader.skip();
    return true;
  },
  write: (writer) => writer.closeMap(writer.open(), 0),
};

const OPEN = composite('open', {
  containerId: mandatory(FIELD.string),
  hostname: optional(FIELD.string),
  frameSizeMax: withDefault(FIELD.uint, UINT_MAX),
  channelMax: withDefault(FIELD.ushort, 0xffff),
  /** In ms; 0 for none. */
  idleTimeout: withDefault(FIELD.uint, 0),
  outgoingLocales: FIELD.symbols,
  incomingLocales: FIELD.symbols,
  ...EXTENSIONS,
});

const BEGIN = composite('begin', {
  remoteChannel: optional(FIELD.ushort),
  nextOutgoingId: mandatory(FIELD.uint),
  incomingWindow: mandatory(FIELD.uint),
  outgoingWindow: mandatory(FIELD.uint),
  handleMax: withDefault(FIELD.uint, UINT_MAX),
  ...EXTENSIONS,
});

const ATTACH = composite('attach', {
  name: mandatory(FIELD.string),
  handle: mandatory(FIELD.uint),
  /** The role of the peer that sends this frame. */
  isReceiver: mandatory(FIELD.boolean),
  senderSettleMode: withDefault(enumerated('snd-settle-mode', ['unsettled', 'settled', 'mixed']), 'mixed'),
  receiverSettleMode: withDefault(RECEIVER_SETTLE_MODE, 'first'),
  source: optional(oneOf('a source', [SOURCE])),
  target: optional(oneOf('a target', [TARGET, COORDINATOR])),
  hasUnsettled: withDefault(UNREAD_MAP, false),
  isUnsettledIncomplete: FIELD.flag,
  initialDeliveryCount: optional(FIELD.uint),
  /** 0 for no limit. */
  messageSizeMax: withDefault(FIELD.ulong, 0),
  ...EXTENSIONS,
});

const FLOW = composite('flow', {
  nextIncomingId: optional(FIELD.uint),
  incomingWindow: mandatory(FIELD.uint),
  nextOutgoingId: mandatory(FIELD.uint),
  outgoingWindow: mandatory(FIELD.uint),
  handle: optional(FIELD.uint),
  deliveryCount: optional(FIELD.uint),
  credit: optional(FIELD.uint),
  available: optional(FIELD.uint),
  drain: FIELD.flag,
  echo: FIELD.flag,
  properties: FIELD.fields,
});

const TRANSFER = composite('transfer', {
  handle: mandatory(FIELD.uint),
  deliveryId: optional(FIELD.uint),
  tag: optional(FIELD.binary),
  format: optional(FIELD.uint),
  isSettled: FIELD.flag,
  hasMore: FIELD.flag,
  receiverSettleMode: optional(RECEIVER_SETTLE_MODE),
  state: optional(STATE_FIELD),
  isResumed: FIELD.flag,
  isAborted: FIELD.flag,
});

const DISPOSITION = composite('disposition', {
  isReceiver: mandatory(FIELD.boolean),
  first: mandatory(FIELD.uint),
  last: optional(FIELD.uint),
  isSettled: FIELD.flag,
  state: optional(STATE_FIELD),
});

export type AmqpOpen = CompositeValue<typeof OPEN>;
export type AmqpBegin = CompositeValue<typeof BEGIN>;
export type AmqpAttach = CompositeValue<typeof ATTACH>;
export type AmqpFlow = CompositeValue<typeof FLOW>;
export type AmqpTransfer = CompositeValue<typeof TRANSFER>;
export type AmqpDisposition = CompositeValue<typeof DISPOSITION>;

function readFlow(reader: AmqpReader): AmqpFlow {
  const outerEnd = reader.openList();
  const flow: AmqpFlow = {
    type: 'flow',
    nextIncomingId: reader.uint(),
    incomingWindow: present(reader.uint(), 'flow', 'incomingWindow'),
    nextOutgoingId: present(reader.uint(), 'flow', 'nextOutgoingId'),
    outgoingWindow: present(reader.uint(), 'flow', 'outgoingWindow'),
    handle: reader.uint(),
    deliveryCount: reader.uint(),
    credit: reader.uint(),
    available: reader.uint(),
    drain: reader.boolean() === true,
    echo: reader.boolean() === true,
    properties: FIELD.fields.read(reader) ?? NO_FIELDS,
  };
  reader.close(outerEnd);
  return flow;
}

function readTransfer(reader: AmqpReader): AmqpTransfer {
  const outerEnd = reader.openList();
  const transfer: AmqpTransfer = {
    type: 'transfer',
    handle: present(reader.uint(), 'transfer', 'handle'),
    deliveryId: reader.uint(),
    tag: reader.binary(),
    format: reader.uint(),
    isSettled: reader.boolean() === true,
    hasMore: reader.boolean() === true,
    receiverSettleMode: RECEIVER_SETTLE_MODE.read(reader),
    state: STATE_FIELD.read(reader),
    isResumed: reader.boolean() === true,
    isAborted: reader.boolean() === true,
  };
  reader.close(outerEnd);
  return transfer;
}

function readDisposition(reader: AmqpReader): AmqpDisposition {
  const outerEnd = reader.openList();
  const disposition: AmqpDisposition = {
    type: 'disposition',
    isReceiver: present(reader.boolean(), 'disposition', 'isReceiver'),
    first: present(reader.uint(), 'disposition', 'first'),
    last: reader.uint(),
    isSettled: reader.boolean() === true,
    state: STATE_FIELD.read(reader),
  };
  reader.close(outerEnd);
  return disposition;
}

const SASL_CODE = enumerated('sasl-code', ['ok', 'auth', 'sys', 'sys-perm', 'sys-temp']);
export type SaslCode = CompositeValue<typeof SASL_CODE>;

const PERFORMATIVES = [
  OPEN,
  BEGIN,
  ATTACH,
  { ...FLOW, read: readFlow },
  { ...TRANSFER, read: readTransfer },
  { ...DISPOSITION, read: readDisposition },
  composite('detach', { handle: mandatory(FIELD.uint), isClosed: FIELD.flag, error: ERROR_FIELD }),
  composite('end', { error: ERROR_FIELD }),
  composite('close', { error: ERROR_FIELD }),
  composite('saslMechanisms', { mechanisms: FIELD.symbols }),
  composite('saslInit', {
    mechanism: mandatory(FIELD.symbol),
    response: optional(FIELD.binary),
    hostname: optional(FIELD.string),
  }),
  composite('saslChallenge', { challenge: mandatory(FIELD.binary) }),
  // The field is mandatory, but some libraries omit an empty response.
  composite('saslResponse', { response: optional(FIELD.binary) }),
  composite('saslOutcome', { code: mandatory(SASL_CODE), data: optional(FIELD.binary) }),
] as const;

export type Performative = CompositeValue<(typeof PERFORMATIVES)[number]>;
export type PerformativeOf<T extends Performative['type']> = Extract<Performative, { type: T }>;
/** A performative to write. Omitted fields have their defaults. */
export type PerformativeDraft = {
  [T in Performative['type']]: Readonly<{ type: T }> & Partial<PerformativeOf<T>>;
}[Performative['type']];

export const PERFORMATIVE_FIELD: FieldCodec<Performative> = oneOf('a performative', PERFORMATIVES);

export const isSaslType = (type: Performative['type']): boolean => type.startsWith('sasl');
