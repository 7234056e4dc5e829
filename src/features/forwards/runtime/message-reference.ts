/** A reference: a small message in a forward's own queue, which stands for a message of the queue that it reads. */
import {
  NO_PROPERTIES,
  type Message,
  type MessageQueue,
  type Op,
  type OpId,
} from '../../../core/broker/index.ts';

/** No client can name this address. */
const ADDRESS = '$\u0000ref';
const FIELD_BYTES = 6;

export const isReference = ({ address }: Message): boolean => address === ADDRESS;

/** `name`: the forward's own queue. `queue`: the op ID of the other one, which changes when it is purged or created again. */
export function referenceOp(name: string, queue: OpId, number: number, arrivedAt: number): Op {
  const payload = Buffer.allocUnsafe(3 * FIELD_BYTES);
  [queue.seq, queue.index, number].forEach((field, n) =>
    payload.writeUIntBE(field, n * FIELD_BYTES, FIELD_BYTES),
  );
  return {
    type: 'send',
    name,
    address: ADDRESS,
    payload,
    qos: 2,
    isRetained: false,
    properties: NO_PROPERTIES,
    expiresAt: null,
    arrivedAt,
  };
}

export function parseReference({ payload }: Message): Readonly<{ queue: OpId; number: number }> {
  const bytes = Buffer.from(payload.buffer, payload.byteOffset, payload.length);
  const field = (n: number): number => bytes.readUIntBE(n * FIELD_BYTES, FIELD_BYTES);
  return { queue: { seq: field(0), index: field(1) }, number: field(2) };
}

/** Yields the numbers of the references at the start of a forward's own queue. */
export function* leadingReferences(queue: MessageQueue): Generator<number> {
  for (const queued of queue.since(0)) {
    if (!queue.mayDeliver(queued) || !isReference(queued.message)) return;
    yield queued.number;
  }
}
