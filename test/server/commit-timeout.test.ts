/** A command that meets a switchover, in a simulated pair. */
import { expect, test } from 'vitest';
import { required } from '../../src/base/index.ts';
import { refuseUnlessActive } from '../../src/server/api/admin-endpoint.ts';
import { commit, COMMIT_MS_MAX } from '../../src/server/commit-timeout.ts';
import type { ServerContext } from '../../src/server/context.ts';
import { AmqpPair } from '../support/memory/amqp-pair.ts';

test('the wait for a commit ends when the server stops being active, and does not start after that', async () => {
  const pair = await AmqpPair.start();
  const { replication } = pair.server;
  const outcomes: unknown[] = [];
  const send = (): void =>
    void commit({ replication, clock: pair.clock }, { type: 'barrier' }).then((one) => outcomes.push(one));
  send();
  replication.closeEpoch();
  send();
  await pair.until(() => outcomes.length === 2, COMMIT_MS_MAX / 100);
  expect(outcomes).toEqual(['unconfirmed', 'unconfirmed']);
});

test('a command that arrives while the server drains does not start, so the other server can get it', async () => {
  const pair = await AmqpPair.start();
  const server = required(pair.primary.server ?? null, 'the active server');
  const status = { waitUntil: async (isSo: () => boolean) => isSo() || pair.until(isSo, COMMIT_MS_MAX) };
  server.pair.requestSwitchover('a test');
  const context = { ...{ pair: server.pair, status }, profile: { server: 'primary' } };
  expect(await refuseUnlessActive(context as unknown as ServerContext)).toMatchObject({
    code: 'LS_ACCESS_ELSEWHERE',
  });
});
