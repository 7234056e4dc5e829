/**
 * Forwards between a real pair and real systems: Mosquitto and a second pair.
 *
 * @module-tag integration
 */
import { expect, test } from 'vitest';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import { RemoteMosquitto, RemoteSubscriber } from '../support/servers/remote-mosquitto.ts';
import { LossyRelay } from './forwarding/lossy-relay.ts';
import { protectedPair } from '../support/processes/traffic.ts';

const forward = (name: string, options: Readonly<Record<string, unknown>>): string =>
  `forwards=${JSON.stringify({ [name]: options })}`;

for (const qos of ['1', '2'])
  test(
    `with QoS ${qos}, messages reach a Mosquitto in order, through a cut line, a killed server and a switchover`,
    { tags: qos === '2' ? [] : ['long'] },
    async () => {
      const far = await RemoteMosquitto.create();
      far.start();
      const line = await LossyRelay.to(far.port);
      const { pair, active, passive } = await protectedPair([
        forward('cloud', {
          from: ['plant/#'],
          to: [`mqtt://127.0.0.1:${line.port}`],
          topic: 'site7/{{topic}}',
          mqtt: { qos, status: 'online' },
        }),
      ]);
      const there = new RemoteSubscriber(far.port);
      await there.ready;
      await pair.until('the forward', async () => (there.received.includes('online=1') ? true : null));
      const client = connect(pair);
      await connected(client);
      let sent = 0;
      const publish = async (count: number): Promise<void> => {
        for (let left = count; left > 0; left -= 1) {
          sent += 1;
          await client.publishAsync('plant/a', String(sent), { qos: sent % 2 === 0 ? 0 : 1 });
        }
      };
      const arrives = (): Promise<unknown> =>
        pair.until(`message ${sent} at the other broker`, async () =>
          there.received.includes(`site7/plant/a=${sent}`) ? true : null,
        );
      await publish(50);
      await arrives();
      // The connection is cut: nothing is lost, and the order is kept.
      line.cut();
      await far.stop();
      await publish(50);
      far.start();
      // The new Mosquitto has no subscriptions, so the listener must be back before the forward.
      await pair.until('the listener', async () => {
        there.client.publish('probe', '1');
        return there.received.includes('probe=1') ? true : null;
      });
      line.heal();
      await arrives();
      pair.server(active).kill('SIGKILL');
      await publish(50);
      await arrives();
      pair.start(active);
      await pair.waitForState(active, 'PASSIVE');
      await pair.client(passive).post('/switchover', { why: 'a test' });
      await publish(50);
      await arrives();
      const numbers = there.received
        .filter((text) => text.startsWith('site7/'))
        .map((text) => Number(text.split('=')[1]));
      const first = numbers.filter((number, n) => numbers.indexOf(number) === n);
      const odd = first.filter((number) => number % 2 === 1);
      expect(odd).toEqual(Array.from({ length: sent / 2 }, (_, n) => 2 * n + 1));
      expect(first).toEqual([...first].sort((a, b) => a - b));
      if (qos === '2') expect(numbers).toEqual(first);
    },
  );
