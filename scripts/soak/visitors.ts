/** Clients that connect under new names, exchange messages, and leave for ever. */
import { randomUUID } from 'node:crypto';
import { connectAsync } from 'mqtt';
import type { ServerName } from '../../src/base/index.ts';
import { withAmqpLoad } from '../bench/amqp-sockets.ts';
import type { ChaosPair } from '../chaos/chaos-pair.ts';
import { passWithOpenWire, StompClient } from './clients.ts';

const MQTT_CLIENTS = 20;
/** So many with OpenWire, and as many with STOMP. */
const JMS_CLIENTS = 10;
const AMQP_SHAPE = { producers: 2, window: 50, payload: 1_024, batch: 50 };
const AMQP_MESSAGES = 2_000;

export class Visitors {
  readonly counts = { clients: 0, messages: 0 };
  readonly #stage: ChaosPair;

  constructor(stage: ChaosPair) {
    this.#stage = stage;
  }

  /** Rejects unless each message arrives. */
  async visit(active: ServerName): Promise<void> {
    await Promise.all([
      this.#withAmqp(active),
      ...Array.from({ length: JMS_CLIENTS }, (_, n) => this.#withOpenWireAndStomp(active, `visitors.${n}`)),
      ...Array.from({ length: MQTT_CLIENTS }, (_, n) => this.#withMqtt(active, n % 2 === 0)),
    ]);
  }

  /** Its session outlives it for some seconds. */
  async #withMqtt(active: ServerName, breaksOff: boolean): Promise<void> {
    const [{ pair }, clientId] = [this.#stage, randomUUID()];
    const topic = `visitors/${clientId}`;
    const client = await connectAsync(
      `mqtt://${pair.hosts[active].host}:${pair.ports[active].mqtt}`,
      {
        clientId,
        protocolVersion: 5,
        reconnectPeriod: 0,
        properties: { sessionExpiryInterval: 5 },
        will: { topic, payload: 'gone', qos: 1 },
      },
      false,
    );
    let hasArrived = false;
    client.on('error', () => undefined).on('message', () => (hasArrived = true));
    client.subscribe(topic, { qos: 2 }, () => client.publish(topic, 'here', { qos: 2 }));
    await pair.until(
      `the message of ${topic}`,
      async () => (hasArrived && Object.keys(client.outgoing).length === 0) || null,
    );
    await client.endAsync(breaksOff);
    this.counts.clients += 1;
    this.counts.messages += 1;
  }

  async #withOpenWireAndStomp(active: ServerName, queue: string): Promise<void> {
    const { pair, jmsPorts } = this.#stage;
    const { host } = pair.hosts[active];
    await passWithOpenWire({ host, port: jmsPorts.openwire[active] }, queue);
    await StompClient.visit({ host, port: jmsPorts.stomp[active] }, async (client) => {
      const destination = 'destination:/temp-queue/replies';
      await client.ask(['SUBSCRIBE', 'id:1', destination]);
      await client.ask(['SEND', destination], 'here');
      await client.next('MESSAGE');
    });
    this.counts.clients += 2;
    this.counts.messages += 2;
  }

  #withAmqp(active: ServerName): Promise<void> {
    return withAmqpLoad(
      this.#stage.jmsPorts.amqp[active],
      AMQP_SHAPE,
      (n) => `visitors-${n}`,
      async (load, waitUntil) => {
        const hasSent = await waitUntil(() => load.counts.accepted >= AMQP_MESSAGES);
        load.stopSending();
        if (!hasSent || !(await waitUntil(() => load.isDrained)) || load.counts.outOfOrder > 0)
          throw new Error(`AMQP messages are missing or out of order: ${JSON.stringify(load.counts)}`);
        this.counts.clients += 2 * AMQP_SHAPE.producers;
        this.counts.messages += load.counts.accepted;
      },
    );
  }
}
