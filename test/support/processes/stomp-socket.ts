/** A STOMP client on a real socket. It keeps headers as they were sent, and the bytes that follow each frame. */
import { EventEmitter, once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

type Headers = Readonly<Record<string, string | number>>;

/** `headers`: the first of each name. `after`: the byte after its NUL. */
export type SocketFrame = Readonly<{
  command: string;
  headers: Record<string, string>;
  body: string;
  after: string;
}>;

export class StompSocket {
  readonly frames: SocketFrame[] = [];
  readonly socket: Socket;
  readonly #events = new EventEmitter();
  #input = '';
  /** The length of the input from which its first frame can be whole. */
  #needed = 0;
  #receipts = 0;

  private constructor(port: number) {
    this.socket = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => undefined);
    this.socket
      .on('data', (bytes: Buffer) => this.#read(bytes))
      .on('close', () => this.#events.emit('change'));
    onTestFinished(() => void this.socket.destroy());
  }

  static async connect(port: number, headers: Headers = { 'accept-version': '1.2' }): Promise<StompSocket> {
    const client = new StompSocket(port);
    client.write('CONNECT', headers);
    if (!(await client.until(({ command }) => command === 'CONNECTED')))
      throw new Error(`not connected: ${JSON.stringify(client.frames)}`);
    return client;
  }

  write(command: string, headers: Headers, body = ''): void {
    const lines = Object.entries(headers).map(([name, value]) => `${name}:${value}\n`);
    this.socket.write(`${command}\n${lines.join('')}\n${body}\0`);
  }

  /** Resolves with true at its receipt. */
  ask(command: string, headers: Headers, body = ''): Promise<boolean> {
    const receipt = String((this.#receipts += 1));
    this.write(command, { ...headers, receipt }, body);
    return this.until((one) => one.command === 'RECEIPT' && one.headers['receipt-id'] === receipt);
  }

  /** Resolves with false after an ERROR, or if the connection ends first. */
  until(isMeant: (frame: SocketFrame) => boolean): Promise<boolean> {
    return this.#until(() => this.frames.some(isMeant));
  }

  /** Resolves with true when this many heart-beats have followed the last frame and its line feed. */
  untilHeartBeats(count: number): Promise<boolean> {
    return this.#until(() => this.#input.length > count);
  }

  async #until(isDone: () => boolean): Promise<boolean> {
    while (!isDone()) {
      if (this.socket.closed || this.frames.some(({ command }) => command === 'ERROR')) return false;
      await once(this.#events, 'change');
    }
    return true;
  }

  #read(bytes: Buffer): void {
    this.#input += bytes.toString('latin1');
    if (this.#input.length < this.#needed) return;
    const utf8 = (text: string): string => Buffer.from(text, 'latin1').toString();
    for (let head; (head = /^\n*([^\n][^]*?)\n\n/.exec(this.#input));) {
      const [command = '', ...lines] = utf8(head[1] ?? '').split('\n');
      const headers = Object.fromEntries(lines.map((line) => line.split(/:(.*)/s, 2)).reverse());
      this.#needed = head[0].length + Number(headers['content-length'] ?? 0);
      const end = this.#input.indexOf('\0', this.#needed);
      if (end < 0 || end + 1 === this.#input.length) break;
      this.frames.push({
        command,
        headers,
        body: utf8(this.#input.slice(head[0].length, end)),
        after: this.#input[end + 1] ?? '',
      });
      this.#input = this.#input.slice(end + 1);
      this.#needed = 0;
    }
    this.#events.emit('change');
  }
}
