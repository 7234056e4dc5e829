/**
 * A client's WebSocket as a byte stream: the content of its messages in order. Packets may start and
 * end anywhere in them. Bytes are passed on as they arrive, so every limit works as it does over TCP.
 * Source: ports/listener.ts; MQTT-6.0.0-1, 6.0.0-2.
 */
import { isUtf8 } from 'node:buffer';
import type { ByteStream, StreamEvents, Transport } from '../../../ports/index.ts';
import type { SocketStream } from '../socket-stream.ts';
import { WriteCoalescer } from '../write-coalescer.ts';
import { CLOSE_CODE, FrameDecoder, frameHeader, OPCODE } from './frames.ts';

/**
 * With a longer backlog, only the latest ping is answered, once the client has caught up. It is above the size at which
 * a socket reports `drain`. Source: RFC 6455 §5.5.3.
 */
const PONG_BACKLOG_MAX = 256 * 1024;

export class WebSocketStream implements ByteStream {
  readonly transport: Transport;
  readonly remote: string;
  readonly certificateName: string | null;
  readonly route: ByteStream['route'];
  readonly #carrier: SocketStream;
  readonly #violated: (why: string) => void;
  readonly #decoder: FrameDecoder;
  readonly #isText: boolean;
  readonly #coalescer = new WriteCoalescer((pieces) => {
    for (const piece of pieces) this.#send(OPCODE.binary, piece);
  });
  /** Of the text protocol's frame that is being written. */
  #piecesLeft = 0;
  #unansweredPing: Buffer | null = null;
  /** The close frame was sent, and nothing may follow it. */
  #isClosing = false;

  /**
   * `carrier`: the connection after its upgrade. `violated` is called with the rule that the client broke, while the
   * connection is being closed. `isText`: as in `ProtocolFacts`.
   */
  constructor(carrier: SocketStream, violated: (why: string) => void, isText = false) {
    this.#isText = isText;
    this.#decoder = new FrameDecoder((payload) => this.#answerPing(payload), isText);
    this.transport = carrier.transport;
    this.remote = carrier.remote;
    this.certificateName = carrier.certificateName;
    this.route = carrier.route;
    this.#carrier = carrier;
    this.#violated = violated;
  }

  /** `closed` is called once, after all other events. */
  setHandlers(events: StreamEvents): void {
    this.#carrier.setHandlers({
      ...events,
      data: (chunk) => {
        const bytes = this.#decoder.decode(chunk);
        if (bytes.length > 0) events.data(bytes);
        const { closing } = this.#decoder;
        if (closing === null || this.#isClosing) return;
        if (closing.violation !== null) this.#violated(closing.violation);
        this.#close(closing.code);
      },
      drained: () => {
        if (this.#unansweredPing !== null) this.#answerPing(this.#unansweredPing);
        events.drained();
      },
    });
  }

  beginFrame(pieces: readonly Uint8Array[]): void {
    if (!this.#isText || this.#isClosing) return;
    const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
    this.#carrier.write(
      frameHeader(pieces.every((piece) => isUtf8(piece)) ? OPCODE.text : OPCODE.binary, length),
    );
    this.#piecesLeft = pieces.length;
  }

  write(bytes: Uint8Array): void {
    if (!this.#isText) return this.#coalescer.write(bytes);
    if (this.#piecesLeft === 0) this.beginFrame([bytes]);
    if (this.#piecesLeft === 0) return;
    this.#piecesLeft -= 1;
    this.#carrier.write(bytes);
  }

  backlog(): number {
    return this.#coalescer.bytes + this.#carrier.backlog();
  }

  pause(): void {
    this.#carrier.pause();
  }

  stopReading(): void {
    this.#carrier.stopReading();
  }

  resume(): void {
    this.#carrier.resume();
  }

  end(): void {
    if (!this.#isClosing) this.#close(CLOSE_CODE.normal);
  }

  destroy(): void {
    this.#coalescer.clear();
    this.#carrier.destroy();
  }

  #answerPing(payload: Buffer): void {
    this.#unansweredPing = this.#carrier.backlog() > PONG_BACKLOG_MAX ? payload : null;
    if (this.#unansweredPing === null) this.#send(OPCODE.pong, payload);
  }

  #close(code: number): void {
    this.#coalescer.flush();
    this.#send(OPCODE.close, Uint8Array.of(code >> 8, code & 0xff));
    this.#isClosing = true;
    this.#carrier.end();
  }

  #send(opcode: number, payload: Uint8Array): void {
    if (this.#isClosing) return;
    this.#carrier.write(frameHeader(opcode, payload.length));
    this.#carrier.write(payload);
  }
}
