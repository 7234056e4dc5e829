/** A client of a simulated pair that sends single OpenWire commands. It has one session. */
import { required } from '../../../src/base/index.ts';
import {
  ACK,
  encodeCommand,
  OpenWireDecoder,
  TRANSACTION,
  wireFormatInfo,
  type Command,
  type CommandOf,
  type OpenWireMessage,
} from '../../../src/core/openwire/index.ts';
import { splitAddress } from '../../../src/core/translation/index.ts';
import type { Request } from '../../../src/verify/simulator/jms/openwire-connection.ts';
import type { ClientSocket } from '../../../src/verify/simulator/network/sim-listener.ts';
import type { AmqpPair } from './amqp-pair.ts';

type Fields<Kind> = Partial<Omit<Extract<Request, { kind: Kind }>, 'kind'>>;

let connections = 0;

export function textContent(text: string): Buffer {
  const content = Buffer.from(`size${text}`);
  content.writeInt32BE(content.length - 4);
  return content;
}

export class OpenWireClient {
  readonly id: string;
  readonly commands: Command[] = [];
  readonly socket: ClientSocket;
  isEnded = false;
  isSilent = false;
  readonly #pair: AmqpPair;
  #count = 0;

  /** Does not log in. */
  constructor(pair: AmqpPair, id = `ID:test-${(connections += 1)}`, inactivityMs = 30_000) {
    const decoder = new OpenWireDecoder();
    const data = (bytes: Buffer): void => {
      decoder.push(bytes);
      for (let next = decoder.next(); next !== null; next = decoder.next())
        if (next.kind !== 'KeepAliveInfo') this.commands.push(next);
        else if (!this.isSilent) this.write(next);
    };
    // The decoder is that of the server, for which only a message may be large.
    decoder.peek = () => 'message';
    decoder.messageSizeMax = Infinity;
    this.id = id;
    this.#pair = pair;
    this.socket = pair.serving.port.connect({ data, closed: () => void (this.isEnded = true) }, 'openwire');
    this.socket.send(encodeCommand(wireFormatInfo(inactivityMs)));
  }

  static async connect(
    pair: AmqpPair,
    fields: Fields<'ConnectionInfo'> = {},
    id?: string,
  ): Promise<OpenWireClient> {
    const client = new OpenWireClient(pair, id);
    const answer = await client.logIn(fields);
    if (answer !== 'ok') throw new Error(answer);
    return client;
  }

  get dispatches(): CommandOf<'MessageDispatch'>[] {
    return this.commands.filter((command) => command.kind === 'MessageDispatch');
  }

  get messages(): OpenWireMessage[] {
    return this.dispatches.flatMap(({ message }) => message ?? []);
  }

  /** A redelivery has a star for each earlier delivery. */
  get texts(): string[] {
    return this.messages.map(
      ({ content, redeliveryCounter }) => `${content?.toString('utf8', 4)}${'*'.repeat(redeliveryCounter)}`,
    );
  }

  get errors(): string {
    return this.commands
      .flatMap((one) => (one.kind === 'ConnectionError' ? [one.exception?.message] : []))
      .join();
  }

  get consumerId() {
    return { kind: 'ConsumerId', connection: this.id, session: 1, value: 1 } as const;
  }

  write(...commands: readonly Request[]): void {
    this.socket.send(Buffer.concat(commands.map((command) => encodeCommand(command))));
  }

  /** Returns a function that gives `ok`, `no answer`, or the exception. */
  ask(command: Request): () => string {
    const commandId = (this.#count += 1);
    this.write({ ...command, commandId, responseRequired: true });
    return () => {
      const answer = this.commands.find((one) => 'correlationId' in one && one.correlationId === commandId);
      if (answer?.kind === 'ExceptionResponse')
        return `${answer.exception?.className}: ${answer.exception?.message}`;
      return answer === undefined ? 'no answer' : 'ok';
    };
  }

  async request(command: Request): Promise<string> {
    const answer = this.ask(command);
    await this.#pair.run(400);
    return answer();
  }

  logIn(fields: Fields<'ConnectionInfo'> = {}): Promise<string> {
    return this.request({
      kind: 'ConnectionInfo',
      connectionId: { kind: 'ConnectionId', connection: this.id },
      isFaultTolerant: true,
      ...fields,
    });
  }

  message(to: string, text: string, fields: Fields<'TextMessage'> = {}) {
    const producerId = { ...this.consumerId, kind: 'ProducerId' } as const;
    const messageId = { kind: 'MessageId', producerId, sequence: (this.#count += 1) } as const;
    return {
      kind: 'TextMessage',
      producerId,
      messageId,
      destination: splitAddress(to),
      isPersistent: true,
      priority: 4,
      content: textContent(text),
      ...fields,
    } as const;
  }

  consume(address: string, fields: Fields<'ConsumerInfo'> = {}): Promise<string> {
    return this.request({
      kind: 'ConsumerInfo',
      consumerId: this.consumerId,
      destination: splitAddress(address),
      prefetch: 1_000,
      ...fields,
    });
  }

  ack(messages: readonly OpenWireMessage[], fields: Fields<'MessageAck'> = {}): Request {
    const [first, last] = [required(messages[0], 'a message').messageId, messages.at(-1)?.messageId ?? null];
    return {
      kind: 'MessageAck',
      consumerId: this.consumerId,
      ackType: ACK.standard,
      first,
      last,
      count: messages.length,
      ...fields,
    };
  }

  begin() {
    const transactionId = { kind: 'LocalTransactionId', value: (this.#count += 1) } as const;
    const step = (name: keyof typeof TRANSACTION): Request => ({
      kind: 'TransactionInfo',
      transactionId,
      step: TRANSACTION[name],
    });
    this.write(step('begin'));
    return { transactionId, commit: step('commit'), rollback: step('rollback') };
  }
}
