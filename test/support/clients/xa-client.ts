/** An XA client that sends single OpenWire commands, to a real server or a simulated one. It numbers them as ActiveMQ's does. */
import { connect } from 'node:net';
import {
  ACK,
  encodeCommand,
  OpenWireDecoder,
  TRANSACTION,
  wireFormatInfo,
  xidFrom,
  xidText,
  type Command,
  type OpenWireMessage,
} from '../../../src/core/openwire/index.ts';
import { splitAddress } from '../../../src/core/translation/index.ts';
import type { Request } from '../../../src/verify/simulator/jms/openwire-connection.ts';
import type { AmqpPair } from '../memory/amqp-pair.ts';
import { textContent } from '../memory/openwire-client.ts';

/** A number is the code of an XAException. */
export type XaAnswer = 'ok' | 'readOnly' | 'no answer' | number;
export type Work = Readonly<{
  receives?: readonly OpenWireMessage[];
  sends?: readonly (readonly [to: string, text: string])[];
}>;
type Login = Readonly<{ userName?: string; password?: string; clientId?: string }>;
type Line = Readonly<{
  send: (bytes: Buffer) => void;
  close: () => void;
  until: (isSo: () => boolean) => Promise<unknown>;
}>;
type Dial = (data: (bytes: Buffer) => void, closed: () => void) => Line;

const SIMULATED_MS = 3_000;
let connections = 0;

export const xidOf = (name: string): string => `1:${Buffer.from(name).toString('hex')}:01`;

export class XaClient {
  readonly id = `ID:xa-${process.pid}-${(connections += 1)}`;
  /** What this socket has received. */
  messages: OpenWireMessage[] = [];
  /** The text of the last exception. */
  error = '';
  isEnded = false;
  /** What a failover replays. The test removes what the client would have forgotten. */
  tracked: Request[] = [];
  readonly #state: Request[] = [];
  readonly #answers = new Map<number, Command>();
  readonly #login: Login;
  #line: Line;
  #count = 0;

  private constructor(dial: Dial, login: Login) {
    this.#login = login;
    this.#line = this.#dial(dial);
  }

  static simulated(pair: AmqpPair, login: Login = {}): Promise<XaClient> {
    return new XaClient(simulatedLine(pair), login).#logIn(false);
  }

  static real(port: number, login: Login = {}): Promise<XaClient> {
    return new XaClient(socketTo(port), login).#logIn(false);
  }

  /** A redelivery has a star. */
  get texts(): string[] {
    return this.messages.map(
      ({ content, redeliveryCounter }) =>
        `${content?.toString('utf8', 4)}${redeliveryCounter > 0 ? '*' : ''}`,
    );
  }

  /** Connects again and replays. `pauseMs`: the silence before the transactions. */
  async failOver(pair: AmqpPair, pauseMs = 0): Promise<void> {
    this.close();
    this.messages = [];
    this.#line = this.#dial(simulatedLine(pair));
    const loggedIn = this.#send(this.#connectionInfo(true), true);
    for (const command of this.#state) this.#write(command);
    if (pauseMs > 0) await this.#answerTo(loggedIn).then(() => pair.run(pauseMs));
    for (const command of this.tracked) this.#write(command);
    await this.#answerTo(loggedIn);
  }

  close(): void {
    this.#line.close();
  }

  /** Resolves when it has this many messages, or when they don't come in a simulation. */
  async consume(address: string, count = Infinity, prefetch = 1_000): Promise<OpenWireMessage[]> {
    const info = {
      kind: 'ConsumerInfo',
      consumerId: this.#consumerId,
      destination: splitAddress(address),
      prefetch,
    } as const;
    this.#state.push(info);
    await this.request(info);
    await this.#line.until(() => this.messages.length >= count);
    return this.messages;
  }

  /** Like ActiveMQ's client, it forgets the earlier commands of the branch. */
  begin(xid: string): void {
    this.tracked = this.tracked.filter(({ transactionId }) => xidText(transactionId) !== xid);
    this.#send(this.#step(xid, 'begin'), false, true);
  }

  send(xid: string | null, to: string, text: string, fields: object = {}): void {
    this.#send(this.#message(xid, to, text, fields), false, xid !== null);
  }

  /** As with `alwaysSyncSend`. */
  sendAndWait(xid: string, to: string, text: string): Promise<XaAnswer> {
    return this.#answerTo(this.#send(this.#message(xid, to, text, {}), true, true));
  }

  #message(xid: string | null, to: string, text: string, fields: object): Request {
    const producerId = { ...this.#consumerId, kind: 'ProducerId' } as const;
    return {
      kind: 'TextMessage',
      producerId,
      messageId: { kind: 'MessageId', producerId, sequence: this.#count + 1 },
      transactionId: xid === null ? null : xidFrom(xid),
      destination: splitAddress(to),
      isPersistent: true,
      priority: 4,
      content: textContent(text),
      ...fields,
    };
  }

  acknowledge(xid: string | null, { messageId }: OpenWireMessage, fields: object = {}): void {
    const transactionId = xid === null ? null : xidFrom(xid);
    const ack = {
      consumerId: this.#consumerId,
      ackType: ACK.standard,
      first: messageId,
      last: messageId,
      count: 1,
    };
    this.#send({ kind: 'MessageAck', transactionId, ...ack, ...fields });
  }

  /** From BEGIN to END. */
  work(xid: string, { receives = [], sends = [] }: Work): Promise<XaAnswer> {
    this.begin(xid);
    for (const [to, text] of sends) this.send(xid, to, text);
    for (const message of receives) this.acknowledge(xid, message);
    return this.ask(xid, 'end');
  }

  async prepare(xid: string, work: Work): Promise<XaAnswer> {
    await this.work(xid, work);
    return this.ask(xid, 'prepare');
  }

  ask(xid: string, name: keyof typeof TRANSACTION): Promise<XaAnswer> {
    return this.#answerTo(this.#send(this.#step(xid, name), true, name !== 'commit' && name !== 'forget'));
  }

  request(command: Request): Promise<XaAnswer> {
    return this.#answerTo(this.#send(command, true));
  }

  /** Returns the answers to the replayed requests. */
  answersToReplay(): Promise<XaAnswer[]> {
    const requests = this.tracked.filter(({ responseRequired }) => responseRequired);
    return requests.reduce<Promise<XaAnswer[]>>(
      async (earlier, { commandId }) => [...(await earlier), await this.#answerTo(commandId)],
      Promise.resolve([]),
    );
  }

  async recover(): Promise<string[]> {
    const id = this.#send({ kind: 'TransactionInfo', step: TRANSACTION.recover }, true);
    await this.#answerTo(id);
    return this.#answers.get(id).xids.map(xidText);
  }

  get #consumerId() {
    return { kind: 'ConsumerId', connection: this.id, session: 1, value: 1 } as const;
  }

  #step(xid: string, name: keyof typeof TRANSACTION): Request {
    return { kind: 'TransactionInfo', transactionId: xidFrom(xid), step: TRANSACTION[name] };
  }

  #connectionInfo(isReconnect: boolean): Request {
    const connectionId = { kind: 'ConnectionId', connection: this.id } as const;
    return { kind: 'ConnectionInfo', connectionId, isFaultTolerant: true, isReconnect, ...this.#login };
  }

  async #logIn(isReconnect: boolean): Promise<this> {
    if ((await this.request(this.#connectionInfo(isReconnect))) !== 'ok')
      throw new Error(`no login: ${this.error}`);
    return this;
  }

  #dial(dial: Dial): Line {
    const decoder = new OpenWireDecoder();
    decoder.peek = () => 'message';
    decoder.messageSizeMax = Infinity;
    this.#answers.clear();
    this.isEnded = false;
    const data = (bytes: Buffer): void => {
      decoder.push(bytes);
      for (let next = decoder.next(); next !== null; next = decoder.next())
        if (next.kind === 'KeepAliveInfo') line.send(encodeCommand(next));
        else if (next.kind === 'MessageDispatch' && next.message !== null) this.messages.push(next.message);
        else if (next.kind === 'ConnectionError') this.error = `ConnectionError: ${next.exception?.message}`;
        else if ('correlationId' in next) this.#answers.set(next.correlationId, next);
    };
    const line = dial(data, () => void (this.isEnded ||= this.#line === line));
    line.send(encodeCommand(wireFormatInfo(30_000)));
    return line;
  }

  #write(command: Request): void {
    this.#line.send(encodeCommand(command));
  }

  #send(command: Request, responseRequired = false, isTracked = false): number {
    // A replayed login has its old number.
    const commandId = command.kind === 'ConnectionInfo' ? 0 : (this.#count += 1);
    if (isTracked) this.tracked.push({ ...command, commandId, responseRequired });
    this.#write({ ...command, commandId, responseRequired });
    return commandId;
  }

  async #answerTo(commandId: number): Promise<XaAnswer> {
    await this.#line.until(() => this.#answers.has(commandId) || this.isEnded);
    const answer = this.#answers.get(commandId);
    if (answer === undefined) return 'no answer';
    if (answer.kind !== 'ExceptionResponse') return answer.result === 3 ? 'readOnly' : 'ok';
    this.error = answer.exception?.message ?? '';
    return Number(/xaErrorCode:(-?\d+)$/.exec(this.error)?.[1] ?? NaN);
  }
}

const simulatedLine =
  (pair: AmqpPair): Dial =>
  (data, closed) => {
    const socket = pair.serving.port.connect({ data, closed }, 'openwire');
    return {
      send: (bytes) => socket.send(bytes),
      close: () => socket.close(),
      until: (isSo) => pair.until(isSo, SIMULATED_MS),
    };
  };

const socketTo =
  (port: number): Dial =>
  (data, closed) => {
    const waiting = new Set<() => void>();
    const notify = (): void => waiting.forEach((check) => check());
    const socket = connect({ port, host: '127.0.0.1', noDelay: true }).unref();
    socket
      .on('data', data)
      .on('data', notify)
      .on('close', closed)
      .on('close', notify)
      .on('error', () => undefined);
    const until = (isSo: () => boolean): Promise<void> =>
      new Promise((resolve) => {
        const check = (): void => void ((isSo() || socket.closed) && waiting.delete(check) && resolve());
        waiting.add(check);
        check();
      });
    return { send: (bytes) => void socket.write(bytes), close: () => socket.destroy(), until };
  };
