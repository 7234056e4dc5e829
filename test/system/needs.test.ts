/**
 * The needs of a takeover are checked regularly and reported on both consoles. Source: PROTOCOL.md §4;
 * docs/operate/status.md, "Pair status".
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { protectedPair } from '../support/processes/traffic.ts';

test('another program has the port of the passive: at risk, a switchover changes nothing, and all is well when the port is free', async () => {
  const { pair, active, passive } = await protectedPair();
  const { mqtt } = pair.ports[passive];
  const other = createServer((socket) => socket.destroy()).listen(mqtt, '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');

  // Possibly nothing was checked yet. Then the switchover finds the problem, and the first server becomes
  // active again.
  const early = await pair.run('switchover', active);
  expect(early).toMatchObject({
    code: 5,
    output: expect.stringContaining(`:${mqtt} is already in use`) as string,
  });
  const told = new RegExp(
    `At risk: .*because of ${passive}: the client port .*:${mqtt} is already in use.*LS_PAIR_AT_RISK`,
  );
  await Promise.all([active, passive].map((name) => pair.server(name).line(told)));
  expect(await pair.waitUntilProtected()).toEqual({ active, passive });
  const { code, output } = await pair.run('status', active);
  expect(code, output).toBe(10);
  expect(output).toMatch(/verdict +at risk: /);
  expect(await pair.run('switchover', passive)).toMatchObject({
    code: 5,
    output: expect.stringContaining(
      `the switchover was refused: the ${passive} could not take over`,
    ) as string,
  });

  other.close();
  await Promise.all([active, passive].map((name) => pair.server(name).line(/No longer at risk/)));
  expect((await pair.run('status', active)).code).toBe(0);
  expect(await pair.run('switchover', active)).toMatchObject({
    code: 0,
    output: expect.stringContaining(`${passive} is now active`) as string,
  });
});
