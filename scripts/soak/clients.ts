/** Small STOMP and OpenWire clients that do one thing at a time. Each call rejects at a refusal. */
import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { required } from '../../src/base/index.ts';
import {
  ACK,
  encodeCommand,
  OpenWireDecoder,
  wireFormatInfo,
  type Command,
} from '../../src/core/openwire/index.ts';
import { splitAddress } from '../../src/core/translation/index.ts';
import type { Request } from '../../src/verify/simulator/jms/openwire-connection.ts';

export type Endpoint = Readonly<{ host: string; port: number }>;

/** A connection, and what has arrived on it. */
class Inbox<T> {
  readonly socket: Socket;
  readonly #events = new EventEmitter();
  readonly #items: T[] = [];

  constructor(endpoint: Endpoint, parse: (bytes: Buffer) => readonly T[]) {
    this.socket = connect({ ...endpoint, noDelay: true })
      .on('data', (bytes: Buffer) => this.#events.emit('change', this.#items.push(...parse(bytes))))
      .on('error', () => undefined)
      .on('close', () => this.#events.emit('change'));
  }

  async take(isMeant: (item: T) => boolean): Promise<T> {
    while (!this.#items.some(isMeant)) {
      if (this.socket.closed) throw new Error(`a connection has ended after ${JSON.stringify(this.#items)}`);
      await once(this.#events, 'change');
    }
    return required(this.#items.splice(this.#items.findIndex(isMeant), 1)[0], 'the item');
  }
}

export class StompClient {
  readonly #inbox: Inbox<string>;

  private constructor(endpoint: Endpoint) {
    let unread = '';
    this.#inbox = new Inbox(endpoint, (bytes) => {
      const frames = (unread + bytes.toString()).split('\0');
      unread = frames.pop() ?? '';
      return frames.map((frame) => frame.trimStart());
    });
  }

  /** Connects, calls `use`, and disconnects. */
  static async visit(endpoint: Endpoint, use: (client: StompClient) => Promise<unknown>): Promise<void> {
    const client = new StompClient(endpoint);
    client.#inbox.socket.write(`CONNECT\naccept-version:1.2\nclient-id:${randomUUID()}\n\n\0`);
    await client.next('CONNECTED');
    await use(client);
    await client.ask(['DISCONNECT']);
    client.#inbox.socket.destroy();
  }

  /** `lines`: the command and its headers. */
  ask(lines: readonly string[], body = ''): Promise<string> {
    this.#inbox.socket.write(`${lines.join('\n')}\nreceipt:r\n\n${body}\0`);
    return this.next('RECEIPT');
  }

  next(command: string): Promise<string> {
    return this.#inbox.take((frame) => frame.startsWith(command));
  }
}

/** Sends a message to the queue on a new connection, and receives it. `cause`: it then gives up on the message. */
export async function passWithOpenWire(endpoint: Endpoint, queue: string, cause?: string): Promise<void> {
  const decoder = new OpenWireDecoder();
  const inbox = new Inbox(endpoint, (bytes) => {
    const commands: Command[] = [];
    decoder.push(bytes);
    for (let next = decoder.next(); next !== null; next = decoder.next()) commands.push(next);
    return commands;
  });
  const ask = async (command: Request): Promise<void> => {
    inbox.socket.write(encodeCommand({ ...command, responseRequired: true }));
    const answer = await inbox.take((one) => 'correlationId' in one);
    if (answer.kind === 'ExceptionResponse') throw new Error(answer.exception?.message ?? command.kind);
  };
  const [connection, destination] = [`ID:${randomUUID()}`, splitAddress(queue)];
  const connectionId = { kind: 'ConnectionId', connection } as const;
  const consumerId = { kind: 'ConsumerId', connection, session: 1, value: 1 } as const;
  const producerId = { ...consumerId, kind: 'ProducerId' } as const;
  inbox.socket.write(encodeCommand(wireFormatInfo(30_000)));
  await ask({ kind: 'ConnectionInfo', connectionId, clientId: connection });
  await ask({ kind: 'ConsumerInfo', consumerId, destination, prefetch: 1 });
  const messageId = { kind: 'MessageId', producerId, sequence: 1 } as const;
  await ask({
    kind: 'BytesMessage',
    producerId,
    messageId,
    destination,
    isPersistent: true,
    content: Buffer.from('order'),
  });
  const dispatch = await inbox.take(({ kind }) => kind === 'MessageDispatch');
  const id = dispatch.kind === 'MessageDispatch' ? (dispatch.message?.messageId ?? null) : null;
  await ask({
    ...{ kind: 'MessageAck', consumerId, first: id, last: id, count: 1 },
    ...(cause === undefined
      ? { ackType: ACK.standard }
      : { ackType: ACK.poison, cause: { className: 'java.lang.IllegalStateException', message: cause } }),
  });
  await ask({ kind: 'RemoveInfo', id: connectionId });
  inbox.socket.destroy();
}
