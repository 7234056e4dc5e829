/** Two pairs forward everything to each other, and both active servers are killed at the same time. */
import { expect, onTestFinished } from 'vitest';
import { checkDelivery, Subscriber } from '../../support/clients/mqtt-js.ts';
import { freshPair } from '../../support/processes/traffic.ts';
import { waitForAcks } from './site.ts';
import {
  AHEAD_MAX,
  waitUntilEmpty,
  EXACT,
  exactPublisher,
  failOver,
  forwardsSetting,
  SERVERS,
} from './operations.ts';

export async function twoPairs(kills: number): Promise<void> {
  const [one, other] = [await freshPair(['pair.name=one']), await freshPair(['pair.name=other'])];
  const sides = await Promise.all(
    [[one, other] as const, [other, one] as const].map(async ([pair, remote], n) => {
      const to = SERVERS.map((name) => `mqtt://127.0.0.1:${remote.ports[name].mqtt}`);
      for (const name of SERVERS)
        pair.serverSettings[name].push(forwardsSetting({ there: { from: '#', to, mqtt: { qos: 2 } } }));
      await pair.startBoth();
      await waitUntilEmpty(pair);
      const subscriber = await Subscriber.subscribe(pair, 'reader', 2);
      onTestFinished(() => subscriber.end());
      return { pair, subscriber, publisher: await exactPublisher(pair, `side${n}`) };
    }),
  );
  const publishers = sides.map(({ publisher }) => publisher);
  const arrive = async (): Promise<void> => {
    for (const { pair, publisher } of sides) await waitForAcks(pair, publisher);
    for (const { subscriber } of sides) await subscriber.drained(publishers.map(soFar), 120_000);
  };
  for (const publisher of publishers) publisher.start(100, 0, AHEAD_MAX);
  for (let left = kills; left > 0; left -= 1) {
    await arrive();
    await Promise.all([failOver(one), failOver(other)]);
  }
  // A message that went round in a circle would arrive before the second of these.
  for (let round = 0; round < 2; round += 1) {
    for (const publisher of publishers) await publisher.finish();
    for (const { subscriber } of sides) await subscriber.drained(publishers, 120_000);
  }
  for (const { pair, subscriber } of sides) {
    await waitUntilEmpty(pair);
    expect(checkDelivery(publishers, subscriber), pair.transcript()).toEqual(EXACT);
  }
  console.info(`two pairs: ${publishers.map(({ acked }) => acked.size).join(' and ')} acknowledged`);
}

/** What a publisher has published until now. */
const soFar = <T extends { acked: Map<number, number> }>(publisher: T): T => ({
  ...publisher,
  acked: new Map(publisher.acked),
});
