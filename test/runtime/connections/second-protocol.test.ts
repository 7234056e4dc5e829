/**
 * The common code works for a protocol other than MQTT: an echo server of twenty lines that imports nothing
 * from core/mqtt.
 */
import { expect, test } from 'vitest';
import type { Rule } from '../../../src/core/access/index.ts';
import { Broker, NO_PROPERTIES } from '../../../src/core/broker/index.ts';
import { checkPassed } from '../../../src/core/pair/index.ts';
import type { ListenerEvents } from '../../../src/ports/index.ts';
import type { ClientPermissions } from '../../../src/runtime/access/index.ts';
import { Connections, SharedBudget } from '../../../src/runtime/connections/index.ts';
import type { Protocol } from '../../../src/runtime/connections/protocol.ts';
import type { ConnectionContext } from '../../../src/runtime/connections/connection-context.ts';
import { defaultAmqp } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import {
  accessTo,
  defaultOptions,
  ManualProposals,
  MemoryClient,
} from '../../support/memory/connection-harness.ts';

/**
 * The client sends its name, and then topics. An empty message is published to each topic, and the topic is
 * returned when that is committed.
 */
const speakEcho = (context: ConnectionContext): Protocol => ({
  createHandler: (connection) => {
    const heard: string[] = [];
    let permissions: ClientPermissions | null = null;
    const say = (word: string): void => connection.write(Buffer.from(word));
    const enter = (clientId: string): void => {
      connection.login.authenticate({ clientId, userName: null, password: null }, null);
      const found = connection.login.takeResult();
      if (found?.type !== 'entered')
        return connection.end({ finalBytes: Buffer.from('stranger'), error: found });
      permissions = found.permissions;
      connection.claim(clientId);
    };
    const publish = (address: string): void => {
      const message = {
        address,
        payload: Buffer.alloc(0),
        qos: 1,
        isRetained: false,
        expiresAt: null,
      } as const;
      if (permissions?.mayPublish(address) !== true) return say('forbidden');
      context.propose({ type: 'publish', from: null, properties: NO_PROPERTIES, ...message }, () =>
        say(address),
      );
    };
    return {
      mustWait: false,
      bufferedBytes: 0,
      receive: (bytes) => void heard.push(bytes.toString()),
      read: () => {
        while (heard[0] !== undefined && !connection.mustWait)
          (permissions === null ? enter : publish)(heard.shift() ?? '');
      },
      deliver: () => undefined,
      closeActionFor: ({ type }) => ({ finalBytes: Buffer.from(type), error: null }),
      ended: () => undefined,
    };
  },
});

class EchoServer {
  readonly proposals: ManualProposals;
  readonly connections: Connections;
  #events: ListenerEvents | null = null;

  constructor(anonymous: 'allow' | 'deny' = 'allow') {
    const broker = new Broker();
    this.proposals = new ManualProposals(broker);
    const open = async (events: ListenerEvents): Promise<void> => void (this.#events = events);
    const none = async (): Promise<void> => undefined;
    this.connections = new Connections({
      memory: new SharedBudget(defaultAmqp),
      broker,
      proposals: this.proposals,
      access: accessTo(broker, { anonymous }),
      listeners: [
        {
          name: 'echo',
          protocol: 'echo',
          topicPrefix: '',
          checkPort: async () => checkPassed('free'),
          bind: none,
          open,
          close: none,
        },
      ],
      clock: new SimClock(),
      random: new SimRandom(1),
      log: { write: () => undefined },
      options: defaultOptions,
      protocols: { echo: speakEcho },
    });
  }

  async client(name: string): Promise<MemoryClient> {
    await this.connections.open();
    if (this.#events === null) throw new Error('no port is open');
    const client = new MemoryClient(this.#events);
    client.send(Buffer.from(name));
    return client;
  }
}

const heardBy = (client: MemoryClient): string => Buffer.from(client.received(), 'hex').toString();

test('a client of another protocol publishes, and hears of it when that is committed, not before (Ack)', async () => {
  const server = new EchoServer();
  const client = await server.client('ann');
  client.send(Buffer.from('orders'));
  expect(heardBy(client)).toBe('');
  server.proposals.commit();
  expect(heardBy(client)).toBe('orders');
});

test('access rules and the profile hold for it', async () => {
  const server = new EchoServer();
  const client = await server.client('ann');
  const rule = {
    effect: 'allow',
    who: '*',
    action: 'publish',
    filter: 'orders',
    clientId: null,
  } as Rule;
  server.proposals.propose({ type: 'access', change: { type: 'addRule', rule } }, null);
  server.proposals.commit();
  client.send(Buffer.from('secrets'), Buffer.from('orders'));
  server.proposals.commit();
  expect(heardBy(client)).toBe('forbiddenorders');

  const closed = await new EchoServer('deny').client('ann');
  expect(heardBy(closed)).toBe('stranger');
  expect(closed.isOpen).toBe(false);
});

test('a switchover closes it, and it is told in its own words; what was not committed is not answered (Ack)', async () => {
  const server = new EchoServer();
  const client = await server.client('ann');
  client.send(Buffer.from('orders'));
  await server.connections.close('switchover', 'peer');
  server.proposals.commit();
  expect(heardBy(client)).toBe('movedToPeer');
  expect(client.isOpen).toBe(false);
});

test('another client of the same name takes its place', async () => {
  const server = new EchoServer();
  const former = await server.client('ann');
  const client = await server.client('ann');
  expect([heardBy(former), former.isOpen, client.isOpen]).toEqual(['takenOver', false, true]);
});
