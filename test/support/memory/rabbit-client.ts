/** An AMQP 0-9-1 client of a simulated pair that sends single methods, and shows the answers as lines. */
import { amqp, type AmqpValue } from '../../../src/core/amqp/index.ts';
import {
  AMQP_091_HEADER,
  Amqp091Decoder,
  contentFrames,
  methodFrame,
  Properties,
  tableOf,
  type Command,
  type MethodDraft,
} from '../../../src/core/amqp091/index.ts';
import type { ClientSocket } from '../../../src/verify/simulator/network/sim-listener.ts';
import type { AmqpPair } from './amqp-pair.ts';

type Values = Readonly<Record<string, AmqpValue | number>>;
type Login = Readonly<{ user?: string; password?: string; virtualHost?: string; frameMax?: number }>;

export const table = (values: Values): Buffer =>
  tableOf(
    Object.entries(values).map(([name, value]) => [
      name,
      typeof value === 'number' ? amqp.int(value) : value,
    ]),
  );

export const declare = (queue: string, terms: Values = {}, more: object = {}): MethodDraft => ({
  ...{ name: 'queue.declare', queue, isDurable: true, arguments: table(terms) },
  ...more,
});
export const exchange = (name: string, type = 'fanout', terms: Values = {}): MethodDraft => ({
  ...{ name: 'exchange.declare', exchange: name, type, arguments: table(terms) },
});
export const bind = (queue: string, source: string, key = ''): MethodDraft => ({
  ...{ name: 'queue.bind', queue, exchange: source, key },
});

export function loginMethods({
  user = '',
  password = user,
  virtualHost = '/',
  frameMax = 0,
}: Login): MethodDraft[] {
  const capabilities = amqp.map(['connection.blocked', 'consumer_cancel_notify'].map((name) => [name, true]));
  const response = Buffer.from(`\0${user}\0${password}`);
  return [
    { name: 'connection.start-ok', mechanism: 'PLAIN', response, properties: table({ capabilities }) },
    { name: 'connection.tune-ok', frameMax, channelMax: 16 },
    { name: 'connection.open', virtualHost },
  ];
}

function lineOf({ method, content }: Command): string {
  if (method.name.endsWith('.close') && 'code' in method) return `${method.name} ${method.code}`;
  if (content !== null) return `${method.name} ${content.body?.toString()}`;
  return method.name === 'basic.ack' || method.name === 'basic.nack'
    ? `${method.name} ${method.tag}`
    : method.name;
}

export class RabbitClient {
  readonly socket: ClientSocket;
  readonly received: Command[] = [];
  isEnded = false;
  onCommand: ((command: Command) => void) | null = null;
  readonly #pair: AmqpPair;
  #shown = 0;

  constructor(pair: AmqpPair) {
    const decoder = new Amqp091Decoder();
    decoder.messageSizeMax = Infinity;
    const data = (bytes: Buffer): void => {
      decoder.push(bytes);
      for (let next = decoder.next(); next !== null; next = decoder.next())
        if (next !== 'heartbeat') {
          this.received.push(next);
          this.onCommand?.(next);
        }
    };
    this.#pair = pair;
    this.socket = pair.serving.port.connect({ data, closed: () => void (this.isEnded = true) }, 'amqp');
    this.socket.send(AMQP_091_HEADER);
  }

  /** It has channel 1, with confirms unless `hasConfirms` is false. */
  static async connect(pair: AmqpPair, login: Login = {}, hasConfirms = true): Promise<RabbitClient> {
    const client = new RabbitClient(pair);
    client.logIn(login);
    client.write({ name: 'channel.open' }, ...(hasConfirms ? [{ name: 'confirm.select' } as const] : []));
    const answers = await client.answers();
    if (!answers.includes('channel.open-ok')) throw new Error(`${answers.join()}: ${client.lastText}`);
    return client;
  }

  /** The text of the last close. */
  get lastText(): string {
    const method = this.received.findLast((one) => one.method.name.endsWith('.close'))?.method;
    return method !== undefined && 'text' in method ? method.text : '';
  }

  /** The properties of the last message. */
  get lastProperties(): Properties {
    return new Properties(
      this.received.findLast(({ content }) => content !== null)?.content?.properties ?? Buffer.alloc(2),
    );
  }

  logIn(login: Login): void {
    for (const method of loginMethods(login)) this.socket.send(methodFrame(0, method));
  }

  framesOf(...methods: readonly MethodDraft[]): Buffer {
    return Buffer.concat(
      methods.map((method) => methodFrame(method.name.startsWith('connection') ? 0 : 1, method)),
    );
  }

  write(...methods: readonly MethodDraft[]): void {
    for (const method of methods) this.socket.send(this.framesOf(method));
  }

  publish(to: string, key: string, body: string, values: Parameters<Properties['with']>[0] = {}): void {
    const content = { properties: Properties.NONE.with(values), body: Buffer.from(body) };
    this.socket.send(
      Buffer.concat(contentFrames(1, { name: 'basic.publish', exchange: to, key }, content, 131_072)),
    );
  }

  async answers(ms = 400): Promise<string[]> {
    await this.#pair.until(() => false, ms);
    return this.received.slice(this.#shown, (this.#shown = this.received.length)).map(lineOf);
  }

  call(...methods: readonly MethodDraft[]): Promise<string[]> {
    this.write(...methods);
    return this.answers();
  }

  /** Returns the last answer. If that has closed the channel, it is opened again. */
  async try(...methods: readonly MethodDraft[]): Promise<string | undefined> {
    const last = (await this.call(...methods)).at(-1);
    if (last?.startsWith('channel.close') === true)
      await this.call({ name: 'channel.close-ok' }, { name: 'channel.open' }, { name: 'confirm.select' });
    return last;
  }
}
