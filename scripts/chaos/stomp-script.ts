/** A STOMP client that sends numbers to a queue and receives them. It repeats each until it has its receipt. */
import { otherServer, type ServerName } from '../../src/base/index.ts';
import type { JmsDeps } from '../../src/verify/simulator/jms/failover-connection.ts';
import type { ClientSocket } from '../../src/verify/simulator/network/sim-listener.ts';

const [PAUSE_MS, SILENCE_MS_MAX] = [50, 5_000] as const;
const QUEUE = 'destination:/queue/stomp';

export class StompScript {
  receipts = 0;
  readonly #ports: JmsDeps['ports'];
  readonly #report: (violation: string) => void;
  readonly #timer: NodeJS.Timeout;
  /** All numbers up to this one have arrived. `#seen` has the others. */
  #received = 0;
  readonly #seen = new Set<number>();
  #server: ServerName = 'secondary';
  #socket: ClientSocket | null = null;
  #heardAt = 0;
  #maySend = false;

  constructor(ports: JmsDeps['ports'], isFinishing: () => boolean, report: (violation: string) => void) {
    this.#ports = ports;
    this.#report = report;
    this.#timer = setInterval(() => {
      if (this.#socket === null || performance.now() - this.#heardAt > SILENCE_MS_MAX) return this.#connect();
      if (!this.#maySend || isFinishing()) return;
      this.#maySend = false;
      this.#write(['SEND', QUEUE, 'receipt:r'], String(this.receipts + 1));
    }, PAUSE_MS);
  }

  get isDrained(): boolean {
    return this.#received >= this.receipts;
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#socket?.close();
  }

  #connect(): void {
    let unread = '';
    const data = (bytes: Buffer): void => {
      const frames = (unread + bytes.toString()).split('\0');
      unread = frames.pop() ?? '';
      for (const frame of frames) this.#onFrame(frame.trimStart());
    };
    this.#socket?.close();
    this.#server = otherServer(this.#server);
    this.#heardAt = performance.now();
    this.#maySend = false;
    this.#socket = this.#ports[this.#server].connect({ data, closed: () => (this.#socket = null) }, 'stomp');
    this.#write(['CONNECT', 'accept-version:1.2']);
    this.#write(['SUBSCRIBE', QUEUE, 'id:1', 'ack:client-individual']);
  }

  #onFrame(frame: string): void {
    this.#heardAt = performance.now();
    if (frame.startsWith('RECEIPT')) this.receipts += 1;
    if (/^(?:RECEIPT|CONNECTED)/.test(frame)) this.#maySend = true;
    if (!frame.startsWith('MESSAGE')) return;
    const number = Number(frame.split('\n\n')[1]);
    this.#seen.add(number);
    while (this.#seen.delete(this.#received + 1)) this.#received += 1;
    if (!(number <= this.receipts + 1)) this.#report(`STOMP message ${number} was never sent`);
    this.#write(['ACK', `id:${/^ack:(.*)$/m.exec(frame)?.[1]}`]);
  }

  #write(head: readonly string[], body = ''): void {
    this.#socket?.send(Buffer.from(`${head.join('\n')}\n\n${body}\0`));
  }
}
