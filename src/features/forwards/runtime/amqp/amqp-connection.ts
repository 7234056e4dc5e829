/** A connection to another AMQP broker, with one link. It logs in, reads in slices, and keeps both idle time-outs. */
import { STEP_BYTES, type Cancel, type Turns } from '../../../../base/index.ts';
import {
  amqpText,
  OutboundConnection,
  type IncomingLink,
  type OutgoingLink,
} from '../../../../core/amqp/index.ts';
import type { ForwardFailure } from '../../core/index.ts';
import type { ForwardCredentials } from '../../ports.ts';
import { guardCallback } from '../guard-callback.ts';
import { RemoteStream, type RemoteStreamDeps, type RemoteStreamEvents } from '../remote-stream.ts';
import type { AttachRequest } from './attach-requests.ts';
import { endFailure, NEEDS_SPACE, type RemoteBroker } from './failures.ts';
import { RABBITMQ, sourceFailure } from './rabbitmq.ts';

/** The longest message that the journal takes. */
const MESSAGE_BYTES_MAX = 32 * 1024 * 1024;
const [CHECK_MS_MIN, CHECK_MS_MAX] = [20, 1_000] as const;

export type AmqpBrokerConnectionDeps = RemoteStreamDeps &
  Readonly<{ turns: Turns; containerId: string; request: AttachRequest }>;

export type AmqpBrokerConnectionEvents = RemoteStreamEvents &
  Readonly<{ onAttached: (link: IncomingLink | OutgoingLink) => void }>;

export class AmqpBrokerConnection extends RemoteStream implements RemoteBroker {
  readonly #deps: AmqpBrokerConnectionDeps;
  readonly #events: AmqpBrokerConnectionEvents;
  readonly #readLater: () => void;
  #engine: OutboundConnection | null = null;
  #cancelCheck: Cancel = () => undefined;
  #isAttached = false;
  #isPaused = false;
  /** True while frames wait for a later turn. */
  #isBehind = false;
  /** It grows only with each check, so a stall of this server does not count. */
  #silentMs = 0;

  constructor(deps: AmqpBrokerConnectionDeps, events: AmqpBrokerConnectionEvents) {
    super(deps, events);
    this.#deps = deps;
    this.#events = events;
    this.#readLater = guardCallback(() => this.#read(), events.onError);
    this.#scheduleCheck();
  }

  get product(): string | null {
    return amqpText(this.#engine?.remote?.properties.get('product'));
  }

  get version(): string | null {
    return amqpText(this.#engine?.remote?.properties.get('version'));
  }

  flush(): void {
    this.#engine?.flush();
  }

  override pause(isPaused: boolean): void {
    this.#setReading(isPaused, this.#isBehind);
  }

  /** Sends close first, so that the broker counts no failure for the messages that it gets back. */
  override end(): void {
    this.#cancelCheck();
    this.#engine?.close();
    super.end();
  }

  override destroy(): void {
    this.#cancelCheck();
    super.destroy();
    this.#engine?.close();
  }

  protected override onOpen({ user, password }: ForwardCredentials): void {
    const { target, containerId, request } = this.#deps;
    const { amqp, ackTimeout, certificateFile } = target.forward;
    const withoutPassword = certificateFile === '' ? ['ANONYMOUS'] : ['EXTERNAL', 'ANONYMOUS'];
    this.#engine = new OutboundConnection({
      write: (bytes) => this.write(bytes),
      login:
        password === null
          ? { mechanisms: withoutPassword, response: Buffer.alloc(0) }
          : { mechanisms: ['PLAIN'], response: Buffer.concat([Buffer.from(`\0${user ?? ''}\0`), password]) },
      open: {
        containerId,
        hostname:
          amqp.virtualHost === ''
            ? this.where.replace(/:\d+$/, '')
            : amqp.virtualHost.replace(/^(?:vhost:)?/, 'vhost:'),
        idleTimeout: Math.ceil(ackTimeout / 2),
        properties: new Map([['product', 'Lockstep']]),
      },
      attach: request.attach,
      messageSizeMax: MESSAGE_BYTES_MAX,
      onAttached: (link) => {
        const { isReceiver, source } = request.attach;
        const failure = isReceiver ? sourceFailure(this, source?.address ?? '', link.attach.offered) : null;
        if (failure !== null) return this.fail(failure);
        this.#isAttached = true;
        this.#silentMs = 0;
        this.#scheduleCheck();
        this.#events.onAttached(link);
      },
      onEnded: (end) => {
        const asked = this.#engine?.remote === null ? 'the connection' : request.what;
        this.end();
        this.#events.onClosed(endFailure(this, end, this.#isAttached ? null : asked));
      },
    });
    this.flush();
  }

  protected override onData(bytes: Buffer): void {
    const { turns } = this.#deps;
    if (this.#isAttached) this.#silentMs = 0;
    this.#engine?.receive(bytes);
    turns.read.charge(() => {
      turns.count(bytes.length / STEP_BYTES);
      this.#read();
    });
  }

  protected override closedFailure(): ForwardFailure {
    const failure = super.closedFailure();
    if (!this.#isAttached)
      return {
        ...failure,
        todo: 'If that lasts, check the port, whether it needs amqps://, and amqp.virtualHost',
      };
    // RabbitMQ 3 does this when a queue is full, so the message in flight must not be blamed.
    return this.product === RABBITMQ ? { ...failure, kind: 'later', todo: NEEDS_SPACE } : failure;
  }

  #read(): void {
    const { turns } = this.#deps;
    let hasMore = true;
    do {
      hasMore = this.#engine?.step() === true;
      turns.count(1);
    } while (hasMore && !turns.read.isSpent);
    if (hasMore) turns.read.later(this.#readLater);
    this.#setReading(this.#isPaused, hasMore);
    this.emitIdle();
    this.flush();
  }

  #setReading(isPaused: boolean, isBehind: boolean): void {
    const isChange = (isPaused || isBehind) !== (this.#isPaused || this.#isBehind);
    [this.#isPaused, this.#isBehind] = [isPaused, isBehind];
    if (isChange && !this.isStopped) super.pause(isPaused || isBehind);
  }

  #scheduleCheck(): void {
    const { clock, target } = this.#deps;
    const { ackTimeout } = target.forward;
    const heartbeatMs = (this.#engine?.remote?.idleTimeout ?? 0) / 4 || Infinity;
    const ms = Math.max(CHECK_MS_MIN, Math.min(CHECK_MS_MAX, heartbeatMs));
    this.#cancelCheck();
    this.#cancelCheck = clock.after(ms, () => {
      if (!this.#isPaused) this.#silentMs += ms;
      if (this.#silentMs > ackTimeout)
        return this.fail({
          kind: 'later',
          why: `${this.where} has not responded for ${ackTimeout / 1000} s`,
          todo: '',
        });
      if (clock.now() - this.wroteAt >= heartbeatMs) this.#engine?.heartbeat();
      this.#scheduleCheck();
    });
  }
}
