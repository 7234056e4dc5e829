/**
 * Operations as the body of a journal entry: one after the other.
 *
 *     u8 kind, then fields by kind; texts and bytes are preceded by their size, lists by their number of items
 *     1 publish      content (see content-codec.ts), from (empty: none)
 *     2 openSession  flags (1: clean, 2: has a will, 4: refuse when full), clientId, user (empty: none),
 *                    u32 expirySeconds, u32 messages, u64 bytes, will
 *     3 subscribe    clientId, list of subscriptions (see subscription.ts)
 *     4 unsubscribe  clientId, list of names (see subscription.ts)
 *     5 settle       clientId, list of u64 numbers
 *     6 fireWill     clientId, u64 at
 *     7 dropWill     clientId
 *     8 barrier
 *     9 receive      clientId, u16 packetId, content
 *    10 release      clientId, u16 packetId
 *    11 assign       clientId, u64 through
 *    12 complete     clientId, list of u64 numbers
 *    13 closeSession clientId, u64 at, u8 1: u32 expirySeconds follow
 *    14 claimed      u64 at
 *    15 endSession   clientId, u64 detachedAt
 *    16 drop         clientId, list of u64 numbers
 *    17 dropRetained list of addresses, u64 at
 *    18 reserve      clientId, u32 count
 *    19 hand         op ID of the group, clientId, list of u64 numbers
 *    20 settleShared op ID of the group, list of u64 numbers
 *    21 bring        op ID of the group, content
 *    22 recall       clientId, filter, op ID through, u8 1: op ID after follows, list of addresses
 *    23 endShared    op ID of the group
 *    24 declareQueue see declared-queue.ts; since journal format 3, like the next three
 *    25 endQueue     name
 *    26 send         name, content
 *    27 fail         name, list of u64 numbers, why, u8 1: final, u64 at
 *    28 defineQueue  as 24, u8 1: adopting, terms (see queue-terms.ts); since journal format 4, like 29 to 31
 *                    and 34 to 36
 *    29 purgeQueue   op ID of the queue
 *    30 endIdleQueue op ID of the queue
 *    31 submit       sender, u64 at, submission (see submission.ts)
 *    32 access       bytes (see core/access/access-op.ts)
 *    33 adopt        the same; since journal format 2
 *    34 requeue      op ID of the queue, list of u64 numbers, why, flags (1: counted, 2: final), u64 at, optional
 *                    fields (see optional-fields.ts; 1: annotations, 2: u64 delayMs)
 *    35 transact     sender, u64 at, work (see submission.ts)
 *    36 markUnused   op ID of the queue, u64 1 + since, or 0 for null
 *    48 pauseQueue   name, u8 1: paused; since journal format 5, like 49
 *    49 configureQueue as 24, terms
 *    50 boundDeliveries op ID of the queue, list of u64; since journal format 6
 *    51 xaJoin       xid; since journal format 7, like 52 to 54
 *    52 xaPrepare    see xa-op.ts
 *    53 xaResolve    see xa-op.ts
 *    54 xaForget     xid
 *    55 rememberSend sender, u64 at, address, text; since journal format 8, like all that follow
 *    56 publishWill  as 6
 *    57 configureSession clientId, u8 1: refuse when full, u32 messages, u64 bytes
 *    58 xaCommitPart see xa-op.ts
 *    59 trimHistories u32 resend IDs, u32 outcomes of XA branches
 *    60 changeRouting see routing.ts
 *
 *     op ID: u64 seq, u32 index
 *     will: content, u32 delaySeconds, u32 failoverDelayMs, u8 1: u32 expirySeconds follow
 */
import { assert, ByteReader, unreachable, type ByteWriter } from '../../../base/index.ts';
import { decodeAccessOp, encodeAccessOp } from '../../access/index.ts';
import {
  decodeContent,
  decodeOpId,
  encodeContent,
  encodeOpId,
  numbersIn,
  readList,
  writeList,
  writeNumbers,
} from './content-codec.ts';
import { decodeQueue, encodeQueue } from './declared-queue.ts';
import type { Op, Will } from './op.ts';
import { decodeOptionalFields, encodeOptionalFields, numberField, numberInField } from './optional-fields.ts';
import type { QueueBounds } from './queue-bounds.ts';
import { decodeTerms, encodeTerms } from './queue-terms.ts';
import { decodeRoutingChange, encodeRoutingChange } from './routing.ts';
import {
  decodeSender,
  decodeSubmission,
  decodeWork,
  encodeSender,
  encodeSubmission,
  encodeWork,
} from './submission.ts';
import { decodeFilter, decodeSubscription, encodeFilter, encodeSubscription } from './subscription.ts';
import { decodeXaOp, encodeXaOp } from './xa-op.ts';

const KINDS = {
  publish: 1,
  openSession: 2,
  subscribe: 3,
  unsubscribe: 4,
  settle: 5,
  fireWill: 6,
  dropWill: 7,
  barrier: 8,
  receive: 9,
  release: 10,
  assign: 11,
  complete: 12,
  closeSession: 13,
  claimed: 14,
  endSession: 15,
  drop: 16,
  dropRetained: 17,
  reserve: 18,
  hand: 19,
  settleShared: 20,
  bring: 21,
  recall: 22,
  endShared: 23,
  declareQueue: 24,
  endQueue: 25,
  send: 26,
  fail: 27,
  defineQueue: 28,
  purgeQueue: 29,
  endIdleQueue: 30,
  submit: 31,
  access: 32,
  adopt: 33,
  requeue: 34,
  transact: 35,
  markUnused: 36,
  pauseQueue: 48,
  configureQueue: 49,
  boundDeliveries: 50,
  xaJoin: 51,
  xaPrepare: 52,
  xaResolve: 53,
  xaForget: 54,
  rememberSend: 55,
  publishWill: 56,
  configureSession: 57,
  xaCommitPart: 58,
  trimHistories: 59,
  changeRouting: 60,
} as const satisfies Record<Op['type'], number>;

const [COUNTED, FINAL] = [1, 2] as const;

export function encodeOp(writer: ByteWriter, op: Op): void {
  writer.u8(KINDS[op.type]);
  switch (op.type) {
    case 'publish':
      encodeContent(writer, op);
      writer.text(op.from ?? '');
      return;
    case 'openSession':
      encodeOpen(writer, op);
      return;
    case 'closeSession':
      writer.text(op.clientId).u64(op.at);
      encodeOptional(writer, op.expirySeconds);
      return;
    case 'claimed':
      writer.u64(op.at);
      return;
    case 'endSession':
      writer.text(op.clientId).u64(op.detachedAt);
      return;
    case 'subscribe':
      writer.text(op.clientId);
      writeList(writer, op.subscriptions, (each) => encodeSubscription(writer, each));
      return;
    case 'unsubscribe':
      writer.text(op.clientId);
      writeList(writer, op.filters, (each) => encodeFilter(writer, each));
      return;
    case 'recall':
      encodeOpId(writer.text(op.clientId).text(op.filter), op.through);
      writer.u8(op.after === null ? 0 : 1);
      if (op.after !== null) encodeOpId(writer, op.after);
      writeList(writer, op.addresses, (address) => writer.text(address));
      return;
    case 'receive':
      encodeContent(writer.text(op.clientId).u16(op.packetId), op);
      return;
    case 'release':
      writer.text(op.clientId).u16(op.packetId);
      return;
    case 'assign':
      writer.text(op.clientId).u64(op.through);
      return;
    case 'settle':
    case 'complete':
    case 'drop':
      writeNumbers(writer.text(op.clientId), op.numbers);
      return;
    case 'reserve':
      writer.text(op.clientId).u32(op.count);
      return;
    case 'hand':
      encodeOpId(writer, op.group);
      writeNumbers(writer.text(op.clientId), op.numbers);
      return;
    case 'settleShared':
      encodeOpId(writer, op.group);
      writeNumbers(writer, op.numbers);
      return;
    case 'bring':
      encodeOpId(writer, op.group);
      encodeContent(writer, op);
      return;
    case 'endShared':
      encodeOpId(writer, op.group);
      return;
    case 'declareQueue':
      encodeQueue(writer, op);
      return;
    case 'defineQueue':
      encodeQueue(writer, op);
      encodeTerms(writer.u8(op.isAdopting === true ? 1 : 0), op.origin, op.terms);
      return;
    case 'purgeQueue':
    case 'endIdleQueue':
      encodeOpId(writer, op.queue);
      return;
    case 'boundDeliveries':
      encodeOpId(writer, op.queue);
      return writeList(writer, op.bounds, (bound) => writer.u64(bound));
    case 'pauseQueue':
      writer.text(op.name).u8(op.isPaused ? 1 : 0);
      return;
    case 'configureQueue':
      encodeQueue(writer, op);
      encodeTerms(writer, op.origin, op.terms);
      return;
    case 'markUnused':
      encodeOpId(writer, op.queue);
      writer.u64(op.since === null ? 0 : 1 + op.since);
      return;
    case 'submit':
      encodeSender(writer, op.sender);
      encodeSubmission(writer.u64(op.at), op);
      return;
    case 'rememberSend':
      encodeSender(writer, op.sender);
      writer.u64(op.at).text(op.address).text(op.text);
      return;
    case 'transact':
      encodeSender(writer, op.sender);
      encodeWork(writer.u64(op.at), op);
      return;
    case 'changeRouting':
      return encodeRoutingChange(writer, op.change);
    case 'trimHistories':
      writer.u32(op.resendIds).u32(op.xaOutcomes);
      return;
    case 'xaJoin':
    case 'xaPrepare':
    case 'xaCommitPart':
    case 'xaResolve':
    case 'xaForget':
      return encodeXaOp(writer, op);
    case 'requeue':
      encodeOpId(writer, op.queue);
      writeNumbers(writer, op.numbers);
      writer.text(op.why).u8((op.isCounted ? COUNTED : 0) + (op.isFinal ? FINAL : 0));
      encodeOptionalFields(writer.u64(op.at), [op.annotations, numberField(op.delayMs)]);
      return;
    case 'endQueue':
      writer.text(op.name);
      return;
    case 'send':
      encodeContent(writer.text(op.name), op);
      return;
    case 'fail':
      writeNumbers(writer.text(op.name), op.numbers);
      writer
        .text(op.why)
        .u8(op.isFinal ? 1 : 0)
        .u64(op.at);
      return;
    case 'dropRetained':
      writeList(writer, op.addresses, (address) => writer.text(address));
      writer.u64(op.at);
      return;
    case 'configureSession':
      writer.text(op.clientId).u8(op.queue.whenFull === 'refuse' ? 1 : 0);
      writer.u32(op.queue.messages).u64(op.queue.bytes);
      return;
    case 'publishWill':
    case 'fireWill':
      writer.text(op.clientId).u64(op.at);
      return;
    case 'dropWill':
      writer.text(op.clientId);
      return;
    case 'access':
    case 'adopt':
      writer.bytes(encodeAccessOp(op.change));
      return;
    case 'barrier':
      return;
    default:
      unreachable(op);
  }
}

/**
 * Returns the operations of one body, in order. Payloads are views into it. Entries are checksummed, so a
 * body that can't be decoded is a bug.
 */
export function* decodeOps(body: Uint8Array): Iterable<Op> {
  const reader = new ByteReader(body);
  while (reader.left > 0) yield decodeOp(reader);
}

function decodeOp(reader: ByteReader): Op {
  const kind = reader.u8();
  switch (kind) {
    case KINDS.publish: {
      // A spread would take longer than reading the fields.
      const { address, payload, qos, isRetained, properties, expiresAt, arrivedAt, header } =
        decodeContent(reader);
      const from = reader.text() || null;
      return {
        type: 'publish',
        address,
        payload,
        qos,
        isRetained,
        properties,
        expiresAt,
        arrivedAt,
        header,
        from,
      };
    }
    case KINDS.openSession:
      return decodeOpen(reader);
    case KINDS.closeSession: {
      const clientId = reader.text();
      const at = reader.u64();
      return { type: 'closeSession', clientId, at, expirySeconds: decodeOptional(reader) };
    }
    case KINDS.claimed:
      return { type: 'claimed', at: reader.u64() };
    case KINDS.endSession:
      return { type: 'endSession', clientId: reader.text(), detachedAt: reader.u64() };
    case KINDS.subscribe: {
      const clientId = reader.text();
      return {
        type: 'subscribe',
        clientId,
        subscriptions: readList(reader, () => decodeSubscription(reader)),
      };
    }
    case KINDS.unsubscribe:
      return {
        type: 'unsubscribe',
        clientId: reader.text(),
        filters: readList(reader, () => decodeFilter(reader)),
      };
    case KINDS.recall: {
      const [clientId, filter, through] = [reader.text(), reader.text(), decodeOpId(reader)];
      const after = reader.u8() === 0 ? null : decodeOpId(reader);
      return {
        type: 'recall',
        clientId,
        filter,
        through,
        after,
        addresses: readList(reader, () => reader.text()),
      };
    }
    case KINDS.receive: {
      const clientId = reader.text();
      const packetId = reader.u16();
      return { type: 'receive', clientId, packetId, ...decodeContent(reader) };
    }
    case KINDS.release:
      return { type: 'release', clientId: reader.text(), packetId: reader.u16() };
    case KINDS.assign:
      return { type: 'assign', clientId: reader.text(), through: reader.u64() };
    case KINDS.settle:
      return { type: 'settle', clientId: reader.text(), numbers: numbersIn(reader) };
    case KINDS.complete:
      return { type: 'complete', clientId: reader.text(), numbers: numbersIn(reader) };
    case KINDS.drop:
      return { type: 'drop', clientId: reader.text(), numbers: numbersIn(reader) };
    case KINDS.dropRetained: {
      const addresses = readList(reader, () => reader.text());
      return { type: 'dropRetained', addresses, at: reader.u64() };
    }
    case KINDS.reserve:
      return { type: 'reserve', clientId: reader.text(), count: reader.u32() };
    case KINDS.hand: {
      const group = decodeOpId(reader);
      return { type: 'hand', group, clientId: reader.text(), numbers: numbersIn(reader) };
    }
    case KINDS.settleShared:
      return { type: 'settleShared', group: decodeOpId(reader), numbers: numbersIn(reader) };
    case KINDS.bring:
      return { type: 'bring', group: decodeOpId(reader), ...decodeContent(reader) };
    case KINDS.endShared:
      return { type: 'endShared', group: decodeOpId(reader) };
    case KINDS.declareQueue:
      return { type: 'declareQueue', ...decodeQueue(reader) };
    case KINDS.defineQueue: {
      const [declared, isAdopting] = [decodeQueue(reader), reader.u8() === 1];
      return { type: 'defineQueue', isAdopting, ...decodeTerms(reader), ...declared };
    }
    case KINDS.purgeQueue:
      return { type: 'purgeQueue', queue: decodeOpId(reader) };
    case KINDS.endIdleQueue:
      return { type: 'endIdleQueue', queue: decodeOpId(reader) };
    case KINDS.boundDeliveries:
      return {
        type: 'boundDeliveries',
        queue: decodeOpId(reader),
        bounds: readList(reader, () => reader.u64()),
      };
    case KINDS.pauseQueue:
      return { type: 'pauseQueue', name: reader.text(), isPaused: reader.u8() === 1 };
    case KINDS.configureQueue:
      return { type: 'configureQueue', ...decodeQueue(reader), ...decodeTerms(reader) };
    case KINDS.markUnused: {
      const [queue, since] = [decodeOpId(reader), reader.u64() - 1];
      return { type: 'markUnused', queue, since: since < 0 ? null : since };
    }
    case KINDS.submit: {
      const sender = decodeSender(reader);
      const at = reader.u64();
      const { content, duplicateId } = decodeSubmission(reader);
      return { type: 'submit', sender, at, content, duplicateId };
    }
    case KINDS.rememberSend: {
      const [sender, at] = [decodeSender(reader), reader.u64()];
      return { type: 'rememberSend', sender, at, address: reader.text(), text: reader.text() };
    }
    case KINDS.transact:
      return { type: 'transact', sender: decodeSender(reader), at: reader.u64(), ...decodeWork(reader) };
    case KINDS.changeRouting:
      return { type: 'changeRouting', change: decodeRoutingChange(reader) };
    case KINDS.trimHistories:
      return { type: 'trimHistories', resendIds: reader.u32(), xaOutcomes: reader.u32() };
    case KINDS.xaJoin:
      return decodeXaOp(reader, 'xaJoin');
    case KINDS.xaPrepare:
      return decodeXaOp(reader, 'xaPrepare');
    case KINDS.xaCommitPart:
      return decodeXaOp(reader, 'xaCommitPart');
    case KINDS.xaResolve:
      return decodeXaOp(reader, 'xaResolve');
    case KINDS.xaForget:
      return decodeXaOp(reader, 'xaForget');
    case KINDS.requeue:
      return decodeRequeue(reader);
    case KINDS.endQueue:
      return { type: 'endQueue', name: reader.text() };
    case KINDS.send:
      return { type: 'send', name: reader.text(), ...decodeContent(reader) };
    case KINDS.fail: {
      const [name, numbers] = [reader.text(), numbersIn(reader)];
      const [why, isFinal] = [reader.text(), reader.u8() === 1];
      return { type: 'fail', name, numbers, why, isFinal, at: reader.u64() };
    }
    case KINDS.configureSession: {
      const clientId = reader.text();
      const whenFull = reader.u8() === 1 ? 'refuse' : 'dropOldest';
      return {
        type: 'configureSession',
        clientId,
        queue: { messages: reader.u32(), bytes: reader.u64(), whenFull },
      };
    }
    case KINDS.publishWill:
      return { type: 'publishWill', clientId: reader.text(), at: reader.u64() };
    case KINDS.fireWill:
      return { type: 'fireWill', clientId: reader.text(), at: reader.u64() };
    case KINDS.dropWill:
      return { type: 'dropWill', clientId: reader.text() };
    case KINDS.access:
      return { type: 'access', change: decodeAccessOp(reader.bytes()) };
    case KINDS.adopt:
      return { type: 'adopt', change: decodeAccessOp(reader.bytes()) };
    default:
      assert(kind === KINDS.barrier, `an operation of unknown kind ${kind}`);
      return { type: 'barrier' };
  }
}

function decodeRequeue(reader: ByteReader): Op {
  const [queue, numbers] = [decodeOpId(reader), numbersIn(reader)];
  const [why, bits, at] = [reader.text(), reader.u8(), reader.u64()];
  const [annotations, delay] = decodeOptionalFields(reader, 2);
  const [isCounted, isFinal] = [(bits & COUNTED) !== 0, (bits & FINAL) !== 0];
  return {
    type: 'requeue',
    queue,
    numbers,
    why,
    isCounted,
    isFinal,
    at,
    annotations,
    delayMs: numberInField(delay),
  };
}

type OpenSessionOp = Extract<Op, { type: 'openSession' }>;
const [CLEAN, HAS_WILL, REFUSES] = [1, 2, 4] as const;

function encodeOpen(writer: ByteWriter, open: OpenSessionOp): void {
  const { clientId, user, isClean, expirySeconds, queue, will } = open;
  const refuses = queue.whenFull === 'refuse' ? REFUSES : 0;
  writer
    .u8((isClean ? CLEAN : 0) + (will === null ? 0 : HAS_WILL) + refuses)
    .text(clientId)
    .text(user ?? '')
    .u32(expirySeconds)
    .u32(queue.messages)
    .u64(queue.bytes);
  if (will !== null) encodeWill(writer, will);
}

function decodeOpen(reader: ByteReader): Op {
  const bits = reader.u8();
  const clientId = reader.text();
  const user = reader.text();
  const expirySeconds = reader.u32();
  const whenFull = (bits & REFUSES) === 0 ? 'dropOldest' : 'refuse';
  const queue: QueueBounds = { messages: reader.u32(), bytes: reader.u64(), whenFull };
  const will = (bits & HAS_WILL) === 0 ? null : decodeWill(reader);
  return {
    type: 'openSession',
    clientId,
    user: user === '' ? null : user,
    isClean: (bits & CLEAN) !== 0,
    expirySeconds,
    queue,
    will,
  };
}

export function encodeWill(writer: ByteWriter, will: Will): void {
  encodeContent(writer, { expiresAt: null, ...will });
  writer.u32(will.delaySeconds).u32(will.failoverDelayMs);
  encodeOptional(writer, will.expirySeconds);
}

export function decodeWill(reader: ByteReader): Will {
  const { expiresAt: _, ...content } = decodeContent(reader);
  const [delaySeconds, failoverDelayMs] = [reader.u32(), reader.u32()];
  return { delaySeconds, failoverDelayMs, expirySeconds: decodeOptional(reader), ...content };
}

function encodeOptional(writer: ByteWriter, value: number | null): void {
  writer.u8(value === null ? 0 : 1);
  if (value !== null) writer.u32(value);
}

const decodeOptional = (reader: ByteReader): number | null => (reader.u8() === 0 ? null : reader.u32());
