/** A program for RabbitMQ that tries both servers in turn. It publishes with confirms, consumes, and rejects some messages. */
import { otherServer, type Cancel, type ServerName } from '../../../base/index.ts';
import {
  AMQP_091_HEADER,
  Amqp091Decoder,
  contentFrames,
  FRAME_BYTES_MIN,
  HEARTBEAT,
  methodFrame,
  Properties,
  REPLY,
  tableOf,
  type Command,
  type MethodDraft,
  type MethodOf,
} from '../../../core/amqp091/index.ts';
import { HEARTBEAT_MS, reconnectMs, RESPONSE_TIMEOUT_MS } from './failover-connection.ts';
import type { ProgramDeps } from './programs.ts';
import type { ClientSocket } from '../network/sim-listener.ts';
import { DECLARATIONS, KINDS, LOST_KIND, PLACES, type Place, type RoutingModel } from './routing-model.ts';

const [UNFINISHED_MAX, PAUSE_MS_MAX, WORK_MS_MAX] = [12, 400, 60] as const;
const CONSUMED: readonly Place[] = ['all', 'copy', 'red', 'work'];

const START: readonly MethodDraft[] = [
  { name: 'channel.open' },
  { name: 'confirm.select' },
  { name: 'basic.qos', count: 4 },
  ...DECLARATIONS,
  ...CONSUMED.map(
    (place) => ({ name: 'basic.consume', queue: PLACES[place][0], consumerTag: place }) as const,
  ),
];

/** `unconfirmed`: the IDs of messages by their numbers. */
type Session = {
  readonly socket: ClientSocket;
  readonly unconfirmed: Map<number, string>;
  readonly returned: Set<string>;
  published: number;
  heardAt: number;
  isOpen: boolean;
};

export class RoutingProgram {
  readonly #deps: ProgramDeps;
  readonly #model: RoutingModel;
  #server: ServerName = 'primary';
  #session: Session | null = null;
  #shouldConnect = false;
  #timer: Cancel | null = null;

  constructor(deps: ProgramDeps, model: RoutingModel) {
    this.#deps = deps;
    this.#model = model;
  }

  get isOpen(): boolean {
    return this.#session?.isOpen === true;
  }

  readonly isIdle = (): boolean => this.#model.unfinished + (this.#session?.unconfirmed.size ?? 0) === 0;

  start(): void {
    this.#shouldConnect = true;
    this.#dial();
  }

  stop(): void {
    this.#shouldConnect = false;
    this.#send(0, { name: 'connection.close' });
    this.drop();
  }

  /** Closes the socket, and returns later. */
  drop(): void {
    const { clock, random } = this.#deps;
    const session = this.#session;
    if (session === null) return;
    this.#session = null;
    this.#timer?.();
    session.socket.close();
    this.#server = otherServer(this.#server);
    clock.after(reconnectMs(random), () => (this.#shouldConnect ? this.#dial() : undefined));
  }

  #send(channel: number, method: MethodDraft): void {
    this.#session?.socket.send(methodFrame(channel, method));
  }

  #dial(): void {
    const { clock, ports } = this.#deps;
    const decoder = new Amqp091Decoder();
    decoder.messageSizeMax = Infinity;
    const data = (bytes: Buffer): void => {
      session.heardAt = clock.now();
      decoder.push(bytes);
      for (let next = decoder.next(); next !== null && this.#session === session; next = decoder.next())
        if (next !== 'heartbeat') this.#handle(next, session);
    };
    const closed = (): void => (this.#session === session ? this.drop() : undefined);
    const socket = ports[this.#server].connect({ data, closed }, 'amqp');
    const session: Session = {
      socket,
      unconfirmed: new Map(),
      returned: new Set(),
      published: 0,
      heardAt: clock.now(),
      isOpen: false,
    };
    this.#session = session;
    socket.send(AMQP_091_HEADER);
    const beat = (): void => {
      if (clock.now() - session.heardAt > RESPONSE_TIMEOUT_MS) return this.drop();
      if (!this.#deps.isSilent?.()) socket.send(HEARTBEAT);
      this.#timer = clock.after(HEARTBEAT_MS, beat);
    };
    this.#timer = clock.after(HEARTBEAT_MS, beat);
  }

  #handle({ method, content }: Command, session: Session): void {
    const id = content?.body?.toString().trimEnd() ?? '';
    switch (method.name) {
      case 'connection.start':
        return this.#send(0, { name: 'connection.start-ok', mechanism: 'ANONYMOUS' });
      case 'connection.tune':
        this.#send(0, { name: 'connection.tune-ok', frameMax: FRAME_BYTES_MIN, heartbeat: 2 });
        return this.#send(0, { name: 'connection.open', virtualHost: '/' });
      case 'connection.open-ok':
        for (const step of START) this.#send(1, step);
        return;
      case 'basic.consume-ok':
        session.isOpen = method.consumerTag === CONSUMED.at(-1);
        return session.isOpen ? this.#publish(session) : undefined;
      case 'basic.return':
        return void session.returned.add(id);
      case 'basic.ack':
      case 'basic.nack':
        return this.#onConfirm(method, session);
      case 'basic.deliver':
        return this.#onDelivery(method, id, session);
      case 'connection.close':
      case 'channel.close':
        if (method.code !== REPLY.CONNECTION_FORCED) this.#violation(`was closed: ${method.text}`);
        return this.drop();
      default:
    }
  }

  #publish(session: Session): void {
    const { clock, random, isFinishing } = this.#deps;
    if (this.#session !== session || isFinishing()) return;
    for (
      let n = random.below(4);
      n > 0 && this.#model.unfinished + session.unconfirmed.size < UNFINISHED_MAX;
      n -= 1
    ) {
      const { key, colour, places } = random.chance(0.01) ? LOST_KIND : random.oneOf(KINDS);
      const id = this.#model.add(places);
      const properties = Properties.NONE.with({
        messageId: id,
        priority: random.below(3),
        headers: tableOf([['colour', colour]]),
      });
      const body = Buffer.from(id.padEnd(random.chance(0.02) ? FRAME_BYTES_MIN : 0));
      const method = { name: 'basic.publish', exchange: 'events', key, isMandatory: true } as const;
      session.unconfirmed.set((session.published += 1), id);
      session.socket.send(Buffer.concat(contentFrames(1, method, { properties, body }, FRAME_BYTES_MIN)));
    }
    clock.after(random.unit() * PAUSE_MS_MAX, () => this.#publish(session));
  }

  #onConfirm(
    { name, tag, isMultiple }: MethodOf<'basic.ack' | 'basic.nack'>,
    { unconfirmed, returned }: Session,
  ): void {
    if (!unconfirmed.has(tag)) this.#violation(`got a confirm for the unknown number ${tag}`);
    for (const [number, id] of unconfirmed) {
      const message = this.#model.messages.get(id);
      if (message === undefined || number > tag || (number < tag && !isMultiple)) continue;
      unconfirmed.delete(number);
      if (name === 'basic.nack') continue;
      message.isStored = true;
      this.#model.counts['routed messages'] += 1;
      if (returned.delete(id) !== (message.places.length === 0))
        this.#violation(`got a wrong return, or none, for ${id}`);
    }
  }

  #onDelivery({ consumerTag, tag }: MethodOf<'basic.deliver'>, id: string, session: Session): void {
    const { clock, random, isFinishing } = this.#deps;
    const message = this.#model.messages.get(id);
    const place = message?.places.find((one) => one === consumerTag);
    if (message === undefined || place === undefined) return this.#violation(`got ${id} from ${consumerTag}`);
    message.isStored = true;
    clock.after(random.unit() * WORK_MS_MAX, () => {
      if (this.#session !== session) return;
      const fails = !isFinishing() && random.chance(place === 'work' ? 0.5 : 0.1);
      const requeue = place !== 'work';
      if (!fails) message.owed.delete(place);
      else if (!requeue) this.#model.counts['dead letters through exchanges'] += 1;
      this.#send(1, fails ? { name: 'basic.reject', tag, requeue } : { name: 'basic.ack', tag });
    });
  }

  #violation(what: string): void {
    this.#deps.log.events.reportViolation(`${this.#deps.clientId} ${what}`);
  }
}
