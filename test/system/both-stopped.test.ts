/**
 * Both servers are stopped, one after the other, and only the first returns. Source: PROTOCOL.md §2 Stop.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { protectedPair } from '../support/processes/traffic.ts';

async function stop(pair: PairUnderTest, name: ServerName): Promise<void> {
  pair.server(name).kill('SIGTERM');
  expect(await pair.server(name).ended).toBe(0);
}

test('it serves if no client came in between; else it stays down, and status says which server to start (Stop)', async () => {
  const { pair, active, passive } = await protectedPair();
  await stop(pair, active);
  await pair.waitForState(passive, 'STANDALONE');
  await stop(pair, passive);
  pair.start(active);
  await pair.waitForState(active, 'STANDALONE');

  pair.start(passive);
  await pair.waitUntilProtected();
  await stop(pair, passive);
  await pair.waitForState(active, 'STANDALONE');
  const client = connect(pair, { clientId: 'meter' });
  await connected(client);
  await client.publishAsync('plant/count', '1', { qos: 1 });
  await client.endAsync();
  await stop(pair, active);
  const back = pair.start(passive);
  await back.line(/does not serve/);
  const { output } = await pair.run('status', passive, ['--short']);
  expect(output.replaceAll(/\s+/g, ' ')).toContain(
    `Start the ${active} if it is stopped, because it has messages that the ${passive} is missing`,
  );
  expect(await pair.state(passive)).toBe('WAITING');
  pair.start(active);
  expect(await pair.waitUntilProtected()).toEqual({ active, passive });
});
