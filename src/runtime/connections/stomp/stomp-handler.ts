/** Handles one STOMP connection: CONNECT, heart-beats, errors and DISCONNECT. Source: STOMP 1.2, "Connecting". */
import type { ConsumerEnd } from '../../../core/broker/index.ts';
import {
  badFrame,
  encodeStompFrame,
  otherProtocol,
  STOMP_VERSIONS,
  StompDecoder,
  type StompFrame,
} from '../../../core/stomp/index.ts';
import type { Connection } from '../connection.ts';
import { CommandHandler } from '../jms/command-handler.ts';
import type { Refusal } from '../jms/errors.ts';
import type { JmsHandlerDeps } from '../jms/jms-handler.ts';
import { workTimeoutOf } from '../jms/options.ts';
import type { PartingWords } from '../jms/parting.ts';
import { ConnectedClient } from './connected-client.ts';
import { STOMP_DEFAULTS, type StompOptions } from './options.ts';

const HEART_BEAT = Buffer.from('\n');
const [HEART_BEAT_MS_MIN, HEART_BEAT_MS_MAX] = [500, 86_400_000] as const;
/**
 * The part of the agreed interval after which a silent server sends a heart-beat. stomp.py drops a frame that it reads behind two
 * of them, and its program may work for one and a half intervals without reading.
 */
const SILENCE_PART = 0.9;
/** After its DISCONNECT, the client has this long to close first. Otherwise some libraries report an error. */
const LINGER_MS = 5_000;

export class StompHandler extends CommandHandler<StompFrame> {
  protected readonly decoder = new StompDecoder();
  readonly #options: StompOptions;
  #connected: ConnectedClient | null = null;
  /** The frame that is being handled. */
  #frame: StompFrame | null = null;
  #hasDisconnected = false;

  constructor(connection: Connection, deps: JmsHandlerDeps, options: StompOptions | undefined) {
    super(connection, deps);
    this.#options = options ?? STOMP_DEFAULTS;
  }

  /** Many scripts send no heart-beats while they work on a message. */
  get workMs(): number {
    return (this.client?.unsettled ?? 0) > 0 ? workTimeoutOf(this.deps.context.amqp) : 0;
  }

  protected handle(frame: StompFrame): void {
    if (this.#hasDisconnected) return;
    this.#frame = frame;
    const isConnect = frame.command === 'CONNECT' || frame.command === 'STOMP';
    if (isConnect !== (this.#connected === null))
      throw badFrame(
        isConnect ? 'a second CONNECT' : 'another frame before CONNECT',
        'Start each connection with one CONNECT',
      );
    if (this.#connected === null) this.#open(frame);
    else if (frame.command === 'DISCONNECT') this.#disconnect(frame, this.#connected);
    else this.#connected.handle(frame);
    this.#frame = null;
  }

  protected fail(why: Refusal): void {
    const frame = this.#frame ?? this.decoder.unfinished;
    if (this.#connected === null) this.#closeWith(why, frame);
    else this.#connected.fail(why, frame);
  }

  /** Many libraries end their program at an ERROR, but reconnect after a lost connection. */
  protected partingFrame({ text, isFinal }: PartingWords): Buffer | null {
    return isFinal && !this.#hasDisconnected ? this.#error(text, null) : null;
  }

  protected closeLinks(end: ConsumerEnd): void {
    this.#connected?.close(end, this.isStopping);
  }

  readonly #closeWith = (why: Refusal, frame: StompFrame | null): void => {
    // Otherwise a message whose reply is always refused would come back for ever.
    if (frame !== null && why.isPermanent) this.closeLinks('lost');
    this.close(this.#error(why.description, frame), why);
  };

  #error(message: string, cause: StompFrame | null): Buffer {
    const { version } = this.decoder;
    const body = Buffer.from(`${message}\n`);
    const headers = {
      message,
      'receipt-id': cause?.get('receipt'),
      version: version === null ? STOMP_VERSIONS.join() : null,
      'content-type': 'text/plain',
      'content-length': String(body.length),
    };
    return encodeStompFrame(version ?? '1.0', 'ERROR', Object.entries(headers), body);
  }

  #open(frame: StompFrame): void {
    const { connection, deps } = this;
    const accepted = (frame.get('accept-version') ?? '1.0').split(',').map((one) => one.trim());
    const version = STOMP_VERSIONS.findLast((one) => accepted.includes(one));
    if (version === undefined)
      throw otherProtocol('another version of STOMP', `Write accept-version:${STOMP_VERSIONS.join()}`);
    const beats = /^\s*(\d+)\s*,\s*(\d+)\s*$/.exec(frame.get('heart-beat') ?? '0,0');
    if (beats === null)
      throw badFrame(
        'an invalid header heart-beat',
        'Write two numbers of milliseconds, such as 10000,10000',
      );
    const [sends = 0, wants = 0] = beats
      .slice(1)
      .map((ms) => (version === '1.0' ? 0 : Math.min(Number(ms), HEART_BEAT_MS_MAX)));
    const { idleTimeout } = deps.context.amqp;
    // A client that asks for quick heart-beats gets them, so that it notices a power cut sooner.
    const offered = Math.min(Math.max(wants || idleTimeout, HEART_BEAT_MS_MIN), idleTimeout);
    const [incomingMs, outgoingMs] = [
      sends && Math.max(sends, idleTimeout),
      wants && Math.max(wants, offered),
    ];
    const header = (name: string): string | null =>
      (version === '1.0' ? frame.get(name)?.trim() : frame.get(name)) ?? null;
    this.decoder.version = version;
    this.logIn({
      userName: header('login'),
      password: header('passcode'),
      terms: {
        clientId: header('client-id') ?? '',
        isSole: true,
        isActiveMq: true,
        heartbeatMs: incomingMs || Infinity,
      },
      refuse: (why, mayRetry) => (mayRetry ? this.close(null, why) : this.#closeWith(why, frame)),
      accept: (client) => {
        this.#connected = new ConnectedClient({
          options: this.#options,
          client,
          flow: this,
          version,
          close: this.#closeWith,
        });
        connection.identify(client.containerId, {
          protocol: `STOMP ${version}`,
          keepAliveSeconds: outgoingMs / 1000,
        });
        connection.setKeepAliveTimeout(2 * incomingMs);
        const headers = {
          version,
          session: client.containerId,
          // Some libraries choose their dialect by this word.
          server: `Lockstep/${deps.version} (like ActiveMQ)`,
          'heart-beat': version === '1.0' ? frame.get('heart-beat') && '0,0' : `${offered},${idleTimeout}`,
          'response-id': frame.get('request-id'),
        };
        connection.write(encodeStompFrame(version, 'CONNECTED', Object.entries(headers)));
        this.sendHeartbeats(
          Math.ceil(SILENCE_PART * outgoingMs),
          () => connection.write(HEART_BEAT),
          'ifSilent',
        );
      },
    });
  }

  #disconnect(frame: StompFrame, connected: ConnectedClient): void {
    this.afterSends(() => {
      this.#hasDisconnected = true;
      connected.close('cancelled', false);
      this.leave();
      if (frame.get('receipt') === undefined) return this.close(null, null);
      connected.confirm(frame, () => this.deps.context.clock.after(LINGER_MS, () => this.close(null, null)));
    }, 'mayBeLeft');
  }
}
