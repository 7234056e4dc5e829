/** A stream to another broker, to which this server is a client. It loads the credentials and dials. */
import type { Clock } from '../../../base/index.ts';
import type { ByteStream } from '../../../ports/index.ts';
import { secretRedactor, type ForwardFailure } from '../core/index.ts';
import type { ForwardCredentials, Forwarding, ForwardTarget } from '../ports.ts';
import { guardCallback } from './guard-callback.ts';

/** The host with its port, for display. */
export const hostOf = (address: string): string =>
  /^[^:]+:\/\/(?:[^@/]*@)?([^/?#]*)/.exec(address)?.[1] ?? address;

export type RemoteStreamDeps = Readonly<{
  target: ForwardTarget;
  forwarding: Pick<Forwarding, 'dial' | 'credentials'>;
  clock: Clock;
}>;

export type RemoteStreamEvents = Readonly<{
  /** Everything that had arrived was passed on, or the network accepts more. */
  onIdle: () => void;
  /**
   * The connection could not be opened, or the broker has ended it. Called once, and last. The failure is `unclear`
   * if the broker has given no reason.
   */
  onClosed: (failure: ForwardFailure) => void;
  /** An unexpected error has occurred, here or in one of these functions. */
  onError: (error: unknown) => void;
}>;

export abstract class RemoteStream {
  /** The other broker, for display. */
  readonly where: string;
  /** Time of the last bytes from here. */
  wroteAt = 0;
  /** Shortens a text of the broker, and hides the password in it. */
  redact = secretRedactor([]);
  protected isStopped = false;
  readonly #deps: RemoteStreamDeps;
  readonly #events: RemoteStreamEvents;
  #stream: ByteStream | null = null;

  constructor(deps: RemoteStreamDeps, events: RemoteStreamEvents) {
    this.#deps = deps;
    this.#events = events;
    this.where = hostOf(deps.target.address);
    this.#open().catch(events.onError);
  }

  write(bytes: Uint8Array): void {
    if (this.isStopped) return;
    this.wroteAt = this.#deps.clock.now();
    this.#stream?.write(bytes);
  }

  /** Bytes that the network has not accepted yet. */
  get backlog(): number {
    return this.#stream?.backlog() ?? 0;
  }

  /** Stops reading from the broker, or starts again. */
  pause(isPaused: boolean): void {
    if (isPaused) this.#stream?.pause();
    else this.#stream?.resume();
  }

  /** Closes after what was written. `onClosed` is not called any more. */
  end(): void {
    this.isStopped = true;
    this.#stream?.end();
  }

  /** Closes immediately. An MQTT broker then publishes the will. */
  destroy(): void {
    this.isStopped = true;
    this.#stream?.destroy();
  }

  /** Closes immediately, and calls `onClosed`. */
  fail(failure: ForwardFailure): void {
    if (this.isStopped) return;
    this.destroy();
    this.#events.onClosed(failure);
  }

  protected abstract onOpen(credentials: ForwardCredentials): Promise<void> | void;

  protected abstract onData(bytes: Buffer): void;

  /** The broker has closed the stream without a reason. */
  protected closedFailure(): ForwardFailure {
    return { kind: 'unclear', why: `${this.where} closed the connection`, todo: '' };
  }

  protected emitIdle(): void {
    if (!this.isStopped) this.#events.onIdle();
  }

  async #open(): Promise<void> {
    const { target, forwarding } = this.#deps;
    const credentials = await forwarding.credentials(target);
    if ('kind' in credentials) return this.fail(credentials);
    const { password } = credentials;
    // A password is binary data, so a broker may print it in any of these forms.
    if (password !== null)
      this.redact = secretRedactor(
        (['utf8', 'base64', 'hex'] as const).map((form) => password.toString(form)),
      );
    const { onError } = this.#events;
    const closed = guardCallback(() => this.fail(this.closedFailure()), onError);
    const stream = await forwarding.dial(target, {
      data: guardCallback((bytes: Buffer) => this.onData(bytes), onError),
      drained: guardCallback(() => this.emitIdle(), onError),
      ended: closed,
      closed,
    });
    if ('kind' in stream) return this.fail(stream);
    if (this.isStopped) return stream.destroy();
    this.#stream = stream;
    await this.onOpen(credentials);
  }
}
