/** Handles one connection of AMQP 0-9-1: its handshake, its channels, heartbeats and its end. Source: AMQP 0-9-1 §1.4, §2.2.4. */
import { required } from '../../../base/index.ts';
import {
  Amqp091Decoder,
  FRAME_BYTES_MAX,
  FRAME_BYTES_MIN,
  HEARTBEAT,
  idsOf,
  methodFrame,
  type Command,
  type Method,
  type MethodDraft,
  type MethodOf,
} from '../../../core/amqp091/index.ts';
import type { ConsumerEnd } from '../../../core/broker/index.ts';
import type { Connection } from '../connection.ts';
import type { CloseAction, DisconnectReason } from '../disconnect-reason.ts';
import { CommandHandler } from '../jms/command-handler.ts';
import { Refusal, unsupported } from '../jms/errors.ts';
import type { JmsHandlerDeps } from '../jms/jms-handler.ts';
import type { PartingWords } from '../jms/parting.ts';
import { LastSends, type SwitchingClient, type Switchover } from '../jms/switchover.ts';
import { CLIENT_REDELIVERS, Transactions } from '../jms/transactions.ts';
import { connectionLimitKey } from '../memory-budget.ts';
import { Channel } from './channel.ts';
import { BEHIND, closeFor, inQuotes, refused, violation, withReply } from './errors.ts';
import { connectionStart, greetingOf, type Greeting } from './handshake.ts';
import type { ConnectionHost } from './host.ts';
import { VirtualHost } from './virtual-host.ts';

const HEARTBEAT_SECONDS = 60;
/** The memory of a channel, as the size of a command for a link. */
const CHANNEL_BYTES = 4096;
/** For the frames of a message, in addition to its bytes. */
const FRAMING_FACTOR = 1.25;

/** What a client takes for done as soon as it has sent it. */
const UNANSWERED: readonly Method['name'][] = [
  'basic.publish',
  'basic.ack',
  'basic.nack',
  'basic.reject',
  'basic.recover-async',
];

const UPGRADING = refused(
  'CONNECTION_FORCED',
  'the pair accepts AMQP 0-9-1 only when its upgrade is finished. See `lockstep problems`',
);
const SWITCHING = refused('CONNECTION_FORCED', 'the other server is about to become active. Connect again');
const NO_NEW_SECRET = withReply(
  'NOT_IMPLEMENTED',
  unsupported('connection.update-secret', 'Connect again with the new password'),
);

/** Each stage but the last two is named after the method that it waits for. `closing`: the client has sent its close. */
type Stage = 'connection.start-ok' | 'connection.tune-ok' | 'connection.open' | 'open' | 'closing';

export class Amqp091Handler extends CommandHandler<Command | 'heartbeat'> implements SwitchingClient {
  protected readonly decoder = new Amqp091Decoder();
  readonly #switchover: Switchover;
  readonly #channels = new Map<number, Channel>();
  readonly #unflushed = new Set<Readonly<{ flush(): void }>>();
  readonly #lastSends = new LastSends();
  #stage: Stage = 'connection.start-ok';
  #greeting: Greeting | null = null;
  #tuning: MethodOf<'connection.tune-ok'> | null = null;
  /** A reason that may pass. Java takes a close before `connection.tune` for a wrong password, so it is told later. */
  #notNow: Refusal | null = null;
  /** Null until the connection is open. */
  #host: ConnectionHost | null = null;
  #endOwnership: (() => void) | null = null;
  #hasSentUnconfirmed = false;
  #isBlocked = false;

  constructor(connection: Connection, deps: JmsHandlerDeps, switchover: Switchover) {
    super(connection, deps);
    const { amqp } = deps.context;
    this.#switchover = switchover;
    this.decoder.unfinishedMax = FRAMING_FACTOR * amqp[connectionLimitKey(amqp)] + 2 * FRAME_BYTES_MAX;
    this.#send(
      connectionStart(deps.version, deps.containerId(), connection.login.origin.certificateName !== null),
    );
  }

  get uploadBytes(): number {
    return this.bufferedBytes + this.decoder.unfinishedBytes;
  }

  get unsettled(): number {
    return this.client?.unsettled ?? 0;
  }

  override read(): void {
    super.read();
    this.#flush();
    this.#reportBlocked();
  }

  collectSends(): boolean {
    if (this.client === null || !this.#hasSentUnconfirmed) return false;
    return this.#lastSends.collect(this.client, this.bufferedBytes, () => {
      this.#flush();
      this.#send({ name: 'connection.close', ...closeFor(SWITCHING) });
      this.connection.endStream();
    });
  }

  onCancelled(): void {
    if (this.#lastSends.step !== 'sending') this.connection.close({ type: 'serverStops' });
  }

  /** The messages of its consumers have not failed if the server has ended the connection. */
  override closeActionFor(reason: DisconnectReason): CloseAction {
    this.#flush();
    return super.closeActionFor(this.#lastSends.step === 'sending' ? reason : { type: 'serverStops' });
  }

  override ended(): void {
    this.#switchover.clients.delete(this);
    super.ended();
    this.#endOwnership?.();
  }

  protected handle(command: Command | 'heartbeat'): void {
    if (command === 'heartbeat' || this.#stage === 'closing') return;
    const { channel: number, method } = command;
    // After its close, the server only collects what the client takes for done.
    if (this.#lastSends.step === 'closed' && !UNANSWERED.includes(method.name))
      return method.name === 'connection.close-ok'
        ? this.#whenStored(() => this.connection.close({ type: 'serverStops' }))
        : undefined;
    if (number === 0) return this.#handleOwn(method);
    const channel = this.#channels.get(number);
    if (channel !== undefined && method.name !== 'channel.open') return channel.handle(command);
    if (channel === undefined && method.name === 'channel.open' && this.#host !== null)
      return this.#openChannel(number, this.#host);
    // The answer to a close that has crossed the client's own.
    if (method.name === 'channel.close-ok') return;
    const state = channel === undefined ? 'is not open' : 'is open already';
    this.fail(
      violation('CHANNEL_ERROR', `the client sent ${method.name} on channel ${number}, which ${state}`),
      method.name,
    );
  }

  protected fail(why: Refusal, cause: Method['name'] | null = null): void {
    this.#flush();
    this.close(this.#closeFrame(why, cause), why);
  }

  protected partingFrame({ text, isFinal }: PartingWords): Buffer | null {
    const frame = this.#closeFrame(refused(isFinal ? 'ACCESS_REFUSED' : 'CONNECTION_FORCED', text), null);
    return frame && this.#stage === 'connection.start-ok' && this.#greeting !== null
      ? Buffer.concat([methodFrame(0, this.#tune()), frame])
      : frame;
  }

  protected closeLinks(end: ConsumerEnd): void {
    const keepsQueues = this.isStopping || this.#lastSends.step !== 'sending';
    for (const channel of this.#channels.values()) channel.end(end, keepsQueues);
  }

  #closeFrame(why: Refusal, cause: Method['name'] | null): Buffer | null {
    return this.#lastSends.step === 'closed'
      ? null
      : methodFrame(0, { name: 'connection.close', ...closeFor(why), ...idsOf(cause) });
  }

  #send(method: MethodDraft): void {
    this.#write([methodFrame(0, method)]);
  }

  readonly #write = (pieces: readonly Uint8Array[]): void => {
    if (this.connection.isOpen && this.#lastSends.step !== 'closed') this.connection.writePieces(pieces);
  };

  #flush(): void {
    if (this.#unflushed.size === 0) return;
    for (const output of this.#unflushed) output.flush();
    this.#unflushed.clear();
  }

  #reportBlocked(): void {
    if (this.#greeting?.wantsBlocked !== true || this.#stage !== 'open') return;
    const reason = this.obstacle?.text;
    if (this.#isBlocked === (reason !== undefined)) return;
    this.#isBlocked = reason !== undefined;
    this.#send(
      reason === undefined ? { name: 'connection.unblocked' } : { name: 'connection.blocked', reason },
    );
  }

  #handleOwn(method: Method): void {
    if (method.name === 'connection.close') return this.#closeInOrder();
    if (method.name === 'connection.update-secret') return this.fail(NO_NEW_SECRET, method.name);
    // A client may say that it is blocked, which needs no answer.
    if (method.name === 'connection.blocked' || method.name === 'connection.unblocked') return;
    if (method.name !== this.#stage)
      return this.fail(
        violation('COMMAND_INVALID', `the client sent ${method.name} on channel 0, where it was not due`),
        method.name,
      );
    if (method.name === 'connection.start-ok') this.#start(method);
    else if (method.name === 'connection.open') this.#open(method);
    else if (method.frameMax !== 0 && method.frameMax < FRAME_BYTES_MIN)
      this.fail(
        violation('NOT_ALLOWED', `frame_max is ${method.frameMax}, but the minimum is ${FRAME_BYTES_MIN}`),
        method.name,
      );
    else [this.#tuning, this.#stage] = [method, 'connection.open'];
  }

  #tune(): Required<MethodOf<'connection.tune'>> {
    const channelMax = Math.min(this.deps.context.amqp.sessionsMax, 0xffff);
    return { name: 'connection.tune', channelMax, frameMax: FRAME_BYTES_MAX, heartbeat: HEARTBEAT_SECONDS };
  }

  #start(method: MethodOf<'connection.start-ok'>): void {
    const greeting = greetingOf(method);
    if (greeting instanceof Refusal) return this.fail(greeting, method.name);
    const { userName, password, connectionName } = (this.#greeting = greeting);
    const tune = (): void => {
      this.#stage = 'connection.tune-ok';
      this.#send(this.#tune());
    };
    // Each connection has an ID of its own, because its exclusive queues go by that.
    const clientId =
      connectionName === null ? '' : `${connectionName}-${this.deps.context.random.id().slice(0, 12)}`;
    this.logIn({
      userName,
      password,
      terms: { clientId, isSole: true, heartbeatMs: Infinity },
      accept: tune,
      refuse: (why, mayRetry) => {
        if (!mayRetry) return this.fail(withReply('ACCESS_REFUSED', why));
        this.#notNow = withReply('CONNECTION_FORCED', why);
        tune();
      },
    });
  }

  #open({ name, virtualHost: written }: MethodOf<'connection.open'>): void {
    const {
      connection,
      deps: { context },
    } = this;
    const virtualHost = written || '/';
    const notNow = this.#notNow ?? (context.isCurrent() ? null : UPGRADING);
    if (notNow !== null) return this.fail(notNow, name);
    if (this.#switchover.isCollecting) return this.close(this.#closeFrame(SWITCHING, name), null);
    if (virtualHost !== '/' && !context.amqp.virtualHosts.includes(virtualHost))
      return this.fail(
        refused('NOT_ALLOWED', `vhost ${inQuotes(virtualHost)} not found. Add it to amqp.virtualHosts`),
        name,
      );
    const client = required(this.client, 'the client of a connection that has logged in');
    const { frameMax, heartbeat } = required(this.#tuning, 'the tuning of a connection');
    this.#stage = 'open';
    this.#host = {
      client,
      flow: this,
      virtualHost: new VirtualHost(virtualHost),
      frameMax: Math.min(frameMax || Infinity, FRAME_BYTES_MAX),
      wantsCancel: this.#greeting?.wantsCancel === true,
      switchover: this.#switchover,
      transactions: new Transactions(client, CLIENT_REDELIVERS),
      write: this.#write,
      flushLater: (output) => {
        if (this.#unflushed.size === 0) context.clock.soon(() => this.#flush());
        this.#unflushed.add(output);
      },
      onUnconfirmed: () => void (this.#hasSentUnconfirmed = true),
    };
    this.#switchover.clients.add(this);
    this.#endOwnership = context
      .destinations()
      .declarations.lifetimes.addOwner(client.owner, (queue) =>
        connection.close({ type: 'stalled', error: { code: 'LS_AMQP091_BEHIND', text: BEHIND(queue) } }),
      );
    connection.identify(client.containerId, { protocol: 'AMQP 0-9-1', keepAliveSeconds: heartbeat });
    connection.setKeepAliveTimeout(2000 * heartbeat);
    this.#send({ name: 'connection.open-ok' });
    this.sendHeartbeats(500 * heartbeat, () => this.#write([HEARTBEAT]), 'ifSilent');
  }

  #openChannel(number: number, host: ConnectionHost): void {
    const { channelMax } = this.#tune();
    const limit =
      number > channelMax
        ? `the limit is ${channelMax} (amqp.sessionsMax)`
        : this.budget.whyNoLink(CHANNEL_BYTES);
    if (limit !== null)
      return this.fail(
        refused('NOT_ALLOWED', `channel ${number} can't be opened: ${limit}. Close some`),
        'channel.open',
      );
    const closed = (): void => {
      this.#channels.delete(number);
      this.budget.addLink(-CHANNEL_BYTES);
    };
    this.budget.addLink(CHANNEL_BYTES);
    this.#channels.set(
      number,
      new Channel(number, host, { closed, failConnection: (why, cause) => this.fail(why, cause) }),
    );
    this.#write([methodFrame(number, { name: 'channel.open-ok' })]);
  }

  /** Most programs use no confirms, so the answer waits until their messages and acknowledgements are committed. */
  #closeInOrder(): void {
    const answer = methodFrame(0, { name: 'connection.close-ok' });
    if (this.#stage !== 'open') return this.close(answer, null);
    this.#stage = 'closing';
    this.closeLinks('cancelled');
    this.#endOwnership?.();
    this.#whenStored(() => {
      const why = [...this.#channels.values()].find(({ discarded }) => discarded !== null)?.discarded ?? null;
      this.#flush();
      this.close(why === null ? answer : this.#closeFrame(why, 'basic.publish'), null);
    });
  }

  #whenStored(then: () => void): void {
    const { flushAcknowledgements, propose } = this.deps.context;
    this.afterSends(() => {
      const resume = this.pause();
      flushAcknowledgements();
      propose({ type: 'barrier' }, () => {
        then();
        resume();
      });
    }, 'stored');
  }
}
