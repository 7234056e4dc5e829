/** Simulated pairs and other AMQP brokers on one clock, which reach each other as `amqp://NAME`. */
import { EventEmitter } from 'node:events';
import rhea, { type Container } from 'rhea';
import { expect } from 'vitest';
import { required } from '../../../../src/base/index.ts';
import { fromDeadLetter, type Message } from '../../../../src/core/broker/index.ts';
import { toMqtt } from '../../../../src/core/translation/index.ts';
import type { Forwarding } from '../../../../src/features/forwards/ports.ts';
import type { ForwardAdmin } from '../../../../src/features/forwards/runtime/index.ts';
import type { StreamEvents } from '../../../../src/ports/index.ts';
import { queuesFrom } from '../../../../src/runtime/queues/index.ts';
import { MemoryStream } from '../../../../src/verify/simulator/forwards/memory-stream.ts';
import { NO_FORWARDING } from '../../../../src/verify/simulator/pair/no-forwarding.ts';
import type { LocalClock } from '../../../../src/verify/simulator/time/local-clock.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { AmqpPair, type AmqpPairOptions } from '../../../support/memory/amqp-pair.ts';
import { forwardWith } from '../../../support/samples/forward-options.ts';

export type ForwardFields = NonNullable<Parameters<typeof forwardWith>[0]>;
type Limits = Partial<Parameters<typeof queuesFrom>[0][string]>;
type SiteOptions = Pick<AmqpPairOptions, 'amqp' | 'access'> &
  Readonly<{ forward?: ForwardFields; limits?: Limits }>;

export const nothing = (): void => undefined;
export const orders = (count: number): string[] => Array.from({ length: count }, (_, n) => `order ${n}`);
export const sendsTo = (name: string): ForwardFields => ({ from: ['$queue/Q'], to: [`amqp://${name}`] });
export const fetchesFrom = (name: string): ForwardFields => ({
  fetch: { from: 'Q' },
  to: [`amqp://${name}`],
});

export const messagesIn = ({ server }: AmqpPair, queue = 'Q'): Message[] =>
  Array.from(server.broker.queues.get(queue)?.queue.since(0) ?? [], ({ message }) => message);
export const bodiesIn = (pair: AmqpPair, queue = 'Q'): string[] =>
  messagesIn(pair, queue).map(({ content }) =>
    Buffer.from(toMqtt(content).payload.subarray(0, 12)).toString(),
  );
export const reasonsIn = (pair: AmqpPair): string =>
  messagesIn(pair, 'DLQ.Q')
    .map(({ content }) => fromDeadLetter(content).letter?.why)
    .join('\n');
export const adminOf = (pair: AmqpPair): ForwardAdmin =>
  required(pair.serving.forwards, 'the forwards').admin;
export const statusOf = (pair: AmqpPair): string => JSON.stringify(adminOf(pair).list());

export class Sites {
  readonly clock = new SimClock();
  readonly brokers = new Map<string, (stream: MemoryStream) => Pick<StreamEvents, 'data' | 'closed'>>();
  /** The forwards' ends of all connections. */
  readonly streams: MemoryStream[] = [];
  /** While this is true, nothing from the other broker reaches a forward. */
  losesAnswers = false;

  /** Starts a pair with the queue `Q`. Its forward is called `far`. */
  async pair(name: string, { forward, limits, ...options }: SiteOptions = {}): Promise<AmqpPair> {
    const pair = await AmqpPair.start({
      ...options,
      clock: this.clock,
      seed: this.brokers.size + 1,
      journal: { segmentSize: 2 ** 20, retain: 2 ** 22 },
      queues: queuesFrom({ Q: { from: [], ...limits } }),
      forwards: forward === undefined ? {} : { far: forwardWith(forward) },
      forwarding: (process) => this.#forwarding(process),
    });
    this.brokers.set(name, (stream) => {
      const data = (bytes: Buffer): void => (stream.isOpen ? stream.write(bytes) : undefined);
      const socket = pair.serving.port.connect({ data, closed: () => stream.end() }, 'amqp');
      return { data: (bytes) => socket.send(bytes), closed: () => socket.close() };
    });
    return pair;
  }

  /** Starts a broker that is made with rhea, and accepts all links. `open`: its options for connections. */
  rhea(name: string, open: object = {}): Container {
    const container = rhea.create_container({ autoaccept: false });
    container.on('receiver_open', ({ receiver }: rhea.EventContext) =>
      receiver?.set_target({ address: 'Q' }),
    );
    container.on('sender_open', ({ sender }: rhea.EventContext) => sender?.set_source({ address: 'Q' }));
    container.on('disconnected', nothing);
    this.brokers.set(name, (stream) => {
      const socket = Object.assign(new EventEmitter(), {
        write: (bytes: Buffer) => stream.isOpen && stream.write(bytes),
        end: () => stream.end(),
        get_id_string: () => name,
      });
      const connection: unknown = container.create_connection({ port: 0, reconnect: false, ...open });
      (connection as { accept(socket: object): void }).accept(socket); // Its types leave this out.
      // The library's own heartbeats follow the real clock.
      const beat = (): void => {
        socket.write(Buffer.of(0, 0, 0, 8, 2, 0, 0, 0));
        if (stream.isOpen) this.clock.after(1_000, beat);
      };
      this.clock.after(1_000, beat);
      return { data: (bytes) => socket.emit('data', bytes), closed: () => socket.emit('end') };
    });
    return container;
  }

  async until(isMet: () => boolean, ms = 60_000): Promise<void> {
    expect(await this.clock.runUntil(isMet, ms), String(isMet)).toBe(true);
  }

  async finish<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    void work.finally(() => (isDone = true));
    await this.until(() => isDone);
    return work;
  }

  /** The connections of a process that has crashed stay half open. */
  #forwarding(process: LocalClock): Forwarding {
    return {
      ...NO_FORWARDING,
      credentials: async ({ forward: { user } }) => ({
        user,
        password: user === '' ? null : Buffer.from('a secret password'),
        expiresAt: null,
      }),
      dial: async ({ address }, events) => {
        const accept = this.brokers.get(new URL(address).host);
        if (accept === undefined) return { kind: 'later', why: 'it is unreachable', todo: '' };
        const own = {
          data: (bytes: Buffer) =>
            this.losesAnswers ? undefined : process.whenAwake(() => events.data(bytes)),
          drained: () => process.whenAwake(() => events.drained()),
          ended: nothing,
          closed: () => process.whenAwake(() => events.closed()),
        };
        const stream = MemoryStream.connect(this.clock, own, (far) => ({
          drained: nothing,
          ended: nothing,
          ...accept(far),
        }));
        this.streams.push(stream);
        return stream;
      },
    };
  }
}
