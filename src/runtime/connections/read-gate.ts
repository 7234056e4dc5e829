/**
 * Decides whether the server's load allows the next packet of one client: see `Backpressure`, `ProducerPacer`, `MemoryAlarm`
 * and `UploadGate`. Acknowledgements are read for longest, because they make space.
 */
import type { Connection } from './connection.ts';
import { connectionErrors } from './errors.ts';
import { disconnectForMemory } from './largest-clients.ts';
import type { Uploader } from './upload-gate.ts';
import type { ConnectionContext } from './connection-context.ts';
import { BEHIND_MESSAGES, type ConsumerPace, type PacedProducer } from './producer-pacer.ts';
import type { ProtocolHandler } from './protocol-handler.ts';

/** What each client may send during one congestion, rounded up to a whole packet. */
const CONGESTION_BYTES = 1024;

export class ReadGate implements PacedProducer, Uploader {
  receivedBytes = 0;
  /** The server has closed its side, and collects the last sends before a switchover. They would otherwise be lost. */
  isCollecting = false;
  handler: ProtocolHandler;
  readonly holder: Connection;
  readonly resume: () => void;
  readonly #context: ConnectionContext;
  /** The last congestion that this connection has met, and the number of processed bytes at which it has to wait. */
  #allowance: Readonly<{ congestion: number; until: number }> | null = null;
  /** Number of messages that the pacer has granted. */
  #granted = 0;
  /** The server's count of messages when the present read began; null between reads. */
  #readFrom: number | null = null;
  #isExempt = false;
  #pace: ConsumerPace | null = null;
  #delivered = 0;

  constructor(context: ConnectionContext, handler: ProtocolHandler, connection: Connection) {
    this.#context = context;
    this.handler = handler;
    this.holder = connection;
    this.resume = () => connection.read();
  }

  get maySend(): boolean {
    const { memoryAlarm } = this.#context;
    return (
      !memoryAlarm.isOn ||
      this.isCollecting ||
      (memoryAlarm.hasAllowance && (this.holder.session ?? this.handler).isReceiver === true)
    );
  }

  get isThrottled(): boolean {
    const context = this.#context;
    if (context.memoryAlarm.isOn && this.#waitsForMemory) return true;
    const isAllowanceUsed = this.#isAllowanceUsed();
    if (!isAllowanceUsed && !context.isThrottling()) return false;
    if (context.isOverloaded()) return true;
    return (isAllowanceUsed || this.handler.hasFlowControl !== true) && this.handler.nextInput !== 'control';
  }

  get isPaced(): boolean {
    if (!this.#context.pacer.isPacing || this.#isExempt) return false;
    return this.#messagesRead() >= this.#granted && this.handler.nextInput === 'message';
  }

  grant(messages: number): void {
    this.#granted = messages;
    this.resume();
  }

  /** Lets the handler read. `isLast`: the connection is about to end, so it is not paced. */
  read(isLast: boolean): void {
    const { pacer, traffic, throttled } = this.#context;
    const handler = this.handler;
    if (this.#readFrom !== null) return handler.read();
    const before = handler.bufferedBytes;
    // The acknowledgements of a consumer must not wait behind its own messages.
    this.#isExempt = isLast || (pacer.isPacing && this.#isBehind);
    this.#readFrom = traffic.messagesIn;
    handler.read();
    const used = Math.min(this.#messagesRead(), this.#granted);
    this.#readFrom = null;
    pacer.accepted(used);
    this.#context.memoryAlarm.processed(before - handler.bufferedBytes);
    this.#granted = handler.bufferedBytes === 0 ? 0 : this.#granted - used;
    if (throttled.size > 0 && handler.bufferedBytes < before) throttled.delete(this.resume);
  }

  /** Returns false if a large message must wait before more of it is read. `needsMore`: nothing else holds it up. */
  mayUpload(needsMore: boolean): boolean {
    const { uploadBytes, bufferedBytes } = this.handler;
    return this.#context.uploadGate.mayRead(this, uploadBytes ?? bufferedBytes, needsMore);
  }

  onStall(ms: number): void {
    const text = connectionErrors.LS_UPLOAD_STALLED(ms);
    this.holder.close({ type: 'stalled', error: { code: 'LS_UPLOAD_STALLED', text } });
  }

  onNoMemory(bytes: number): void {
    disconnectForMemory(this.holder, bytes);
  }

  /** Queues the connection if it has bytes that must wait. Returns true if so. */
  enqueue(): boolean {
    if (this.handler.bufferedBytes === 0) return false;
    if (this.isThrottled) this.#context.throttled.add(this.resume);
    else if (this.isPaced) this.#context.pacer.request(this);
    else return false;
    return true;
  }

  /** Call this after the handler has delivered. */
  delivered(): void {
    const messages = (this.handler.delivered ?? 0) - this.#delivered;
    if (messages === 0) return;
    this.#delivered += messages;
    const { pacer } = this.#context;
    if (this.#isBehind)
      pacer.delivered((this.#pace ??= { at: -Infinity, until: -Infinity, limit: 0 }), messages);
    else if (this.#pace !== null) pacer.release(this.#pace);
  }

  end(): void {
    const { pacer, throttled } = this.#context;
    throttled.delete(this.resume);
    pacer.cancel(this);
    this.#context.uploadGate.end(this);
    if (this.#pace !== null) pacer.release(this.#pace);
  }

  /** The leading upload is in the way of all others. */
  get #waitsForMemory(): boolean {
    return this.handler.nextInput === 'message' && !this.#context.uploadGate.isLeading(this) && !this.maySend;
  }

  get #isBehind(): boolean {
    return (this.handler.undelivered ?? 0) >= BEHIND_MESSAGES;
  }

  #messagesRead(): number {
    return this.#readFrom === null ? 0 : this.#context.traffic.messagesIn - this.#readFrom;
  }

  #isAllowanceUsed(): boolean {
    const congestion = this.#context.congestion();
    if (congestion === null) return false;
    const processed = this.receivedBytes - this.handler.bufferedBytes;
    if (this.#allowance?.congestion !== congestion)
      this.#allowance = { congestion, until: processed + CONGESTION_BYTES };
    return processed >= this.#allowance.until;
  }
}
