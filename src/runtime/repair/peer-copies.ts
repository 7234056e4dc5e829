/**
 * Fetches damaged messages from the other server, and answers its requests for them. That store may be damaged
 * elsewhere, or outdated. Source: PROTOCOL.md §2 Repair.
 *
 * A response has one record for each number: u8 index in `ANSWERS`, and for a message its bytes, as a page by itself.
 */
import { ByteReader, ByteWriter } from '../../base/index.ts';
import type { DamagedNumbers, MessageCopy } from '../../core/broker/index.ts';
import { seq, type EpochStart } from '../../core/pair/index.ts';
import { endOf, sharedEpochs } from '../../core/replication/index.ts';
import type { Bytes, PeerRpc } from '../../ports/index.ts';
import type { Replica } from '../replication/index.ts';

const SUBJECT = 'queued-messages';
const ANSWERS = ['unknown', 'settled', 'message'] as const;

export type CopiesRpc = Pick<PeerRpc, 'handle' | 'fetch'>;

/** `epochs` and `last` describe the journal of the server that asks. */
type Request = DamagedNumbers & Readonly<{ epochs: readonly EpochStart[]; last: number }>;

export class PeerCopies {
  readonly #replica: Replica;
  readonly #rpc: CopiesRpc;

  constructor(replica: Replica, rpc: CopiesRpc) {
    this.#replica = replica;
    this.#rpc = rpc;
    // From `fetch` of the other server, which has proved that it knows the pair's secret.
    rpc.handle(SUBJECT, async (body) => this.#answers(body as Request));
  }

  /** Passes what the other server has to the broker. Rejects if it should be asked again. */
  async fetch(wanted: DamagedNumbers): Promise<void> {
    const { store, broker, lastSeq } = this.#replica;
    const request: Request = { ...wanted, epochs: store.journal.epochs, last: lastSeq };
    const result = await this.#rpc.fetch(SUBJECT, request);
    if (result.kind !== 'answered') throw new Error(result.why);
    const pieces: Uint8Array[] = [];
    for await (const piece of result.value) pieces.push(piece);
    if (store !== this.#replica.store) return;
    const reader = new ByteReader(Buffer.concat(pieces));
    const copies = wanted.numbers.map((number): MessageCopy => {
      const answer = ANSWERS[reader.u8()] ?? 'unknown';
      return answer === 'message' ? broker.damagedQueues.decodeCopy(number, reader.bytes()) : answer;
    });
    broker.damagedQueues.addCopies(wanted, copies);
  }

  async *#answers({ queue, numbers, epochs, last }: Request): Bytes {
    const replica = this.#replica;
    const own = replica.store.journal.epochs;
    const shared = sharedEpochs(own, epochs) - 1;
    const common = Math.min(endOf(own, shared, replica.lastSeq), endOf(epochs, shared, seq(last)));
    const {
      store,
      broker: { damagedQueues },
    } = replica;
    for (const number of numbers) {
      const isReadable = store === replica.store && replica.integrity.canFollow && queue.seq <= common;
      const copy = isReadable ? damagedQueues.copyOf(queue, number) : 'unknown';
      const writer = new ByteWriter();
      // After the common point, the same number may stand for another message.
      if (typeof copy !== 'string' && copy.opId.seq <= common)
        writer.u8(ANSWERS.indexOf('message')).bytes(damagedQueues.encodeCopy(copy));
      else writer.u8(ANSWERS.indexOf(copy === 'settled' && replica.appliedSeq <= common ? copy : 'unknown'));
      yield writer.take();
    }
  }
}
