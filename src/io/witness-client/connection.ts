/** One connection to a witness. The witness answers requests in order. */
import { connect, type TLSSocket } from 'node:tls';
import { errorCode } from '../../base/index.ts';
import { keyedClient } from '../tls-port/index.ts';
import { sharedKeyOf, witnessText, type WitnessAccess } from './access.ts';
import { WitnessError, witnessErrors } from './errors.ts';
import { lineOf, LineReader } from './lines.ts';

type PendingRequest = Readonly<{ answered: (value: unknown) => void; failed: (why: WitnessError) => void }>;

export class WitnessConnection {
  readonly #access: WitnessAccess;
  readonly #socket: TLSSocket;
  readonly #closed: () => void;
  readonly #waiting: PendingRequest[] = [];
  #isSecure = false;
  #end: WitnessError | null = null;

  /** Connects. `closed` is called once, however the connection ends. */
  constructor(access: WitnessAccess, closed: () => void = () => undefined) {
    const { host, port, pair } = access;
    const lines = new LineReader();
    this.#access = access;
    this.#closed = closed;
    this.#socket = connect({ host, port, ...keyedClient(sharedKeyOf(pair, access)) });
    this.#socket.setNoDelay(true);
    this.#socket.on('secureConnect', () => (this.#isSecure = true));
    this.#socket.on('error', (error: Error) => this.#fail(this.#errorOf(error)));
    this.#socket.on('close', () => this.#fail(this.#unreachable('the connection was closed')));
    this.#socket.on('data', (chunk: Buffer) => {
      for (const value of lines.values(chunk)) {
        const waiting = value === null ? undefined : this.#waiting.shift();
        if (waiting === undefined) return this.#fail(this.#unexpectedResponse());
        waiting.answered(value);
      }
    });
  }

  /** Rejects with a `WitnessError` once the connection has ended. `read` returns null for a wrong answer. */
  async request<T>(message: object, read: (value: unknown) => T | null): Promise<T> {
    const value = await new Promise((answered, failed) => {
      if (this.#end !== null) return failed(this.#end);
      this.#waiting.push({ answered, failed });
      this.#socket.write(lineOf(message));
    });
    const response = read(value);
    if (response !== null) return response;
    this.#fail(this.#unexpectedResponse());
    throw this.#unexpectedResponse();
  }

  /** Pending requests fail, because the witness has not responded. */
  close(): void {
    const code = 'LS_WITNESS_SILENT';
    this.#fail(new WitnessError(code, witnessErrors[code](witnessText(this.#access))));
  }

  #fail(why: WitnessError): void {
    if (this.#end !== null) return;
    this.#end = why;
    this.#socket.destroy();
    for (const waiting of this.#waiting.splice(0)) waiting.failed(why);
    this.#closed();
  }

  #errorOf(error: Error): WitnessError {
    const code = errorCode(error);
    // Errors of the network have the form ECONNRESET or EAI_AGAIN. TLS reports its own as EPROTO or as text.
    const isNetwork = code !== null && code !== 'EPROTO' && /^E(AI_)?[A-Z]+$/.test(code);
    if (isNetwork || this.#isSecure) return this.#unreachable(code ?? error.message);
    // A witness refuses an unknown pair and a wrong key with an alert. It has no certificate.
    if (!/alert/i.test(error.message)) return this.#unexpectedResponse();
    const text = witnessErrors.LS_WITNESS_REFUSED(witnessText(this.#access), this.#access.pair);
    return new WitnessError('LS_WITNESS_REFUSED', text);
  }

  #unreachable(why: string): WitnessError {
    const code = 'LS_WITNESS_UNREACHABLE';
    return new WitnessError(code, witnessErrors[code](witnessText(this.#access), why));
  }

  #unexpectedResponse(): WitnessError {
    const code = 'LS_WITNESS_STRANGE';
    return new WitnessError(code, witnessErrors[code](witnessText(this.#access)));
  }
}
