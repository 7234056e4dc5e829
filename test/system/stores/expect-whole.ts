/** Reads everything that an archive has from a running pair, as its clients and operators would. */
import { expect } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import { isDeadLetterQueue } from '../../../src/core/broker/index.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { addListeners, AMQP_GETS, readAmqp } from './amqp-contents.ts';
import type { Archive } from './archives.ts';
import { FAMILY_RULE, PAUSED, USER_GROUP } from './backoff-contents.ts';
import {
  ABSENT,
  ADOPTED,
  clientOf,
  failOnce,
  MANAGED,
  messages,
  newClient,
  QUEUE,
  RETAINED,
  RULES,
  USER,
} from './contents.ts';
import { expectLimits } from './limit-contents.ts';
import { expectEqualStores, expectFormats, readFrom, readKilledStore } from './open.ts';
import { expectRouting } from './routing-contents.ts';
import { GRANTS, readStomp, STOMP_GETS } from './stomp-contents.ts';
import { expectXa } from './xa-contents.ts';

/** `start` makes the pair protected. The pair must then reach the current format, and both stores must be equal at the end. */
export async function expectWhole(
  pair: PairUnderTest,
  archive: Archive,
  start: () => Promise<unknown>,
): Promise<void> {
  const { parts } = archive;
  const amqp = await addListeners(pair, 'amqp');
  const stomp = await addListeners(pair, 'stomp');
  const openwire = await addListeners(pair, 'openwire');
  await start();
  const { active } = await pair.waitUntilProtected();
  await expectFormats(pair);
  await expectSettings(pair, active, archive);

  const late = await clientOf(pair, active, 'late', { clean: true });
  const retained = messages(late, 1);
  await late.subscribeAsync('state/#', { qos: 1 });
  const [state] = await retained;
  expect(state).toMatchObject({ topic: RETAINED.topic, retain: true, properties: RETAINED.properties });
  expect(String(state?.payload)).toBe(RETAINED.payload);

  const rules = await pair.run('rule list', active);
  // Quoted for a shell if necessary.
  for (const rule of RULES) expect(rules.output.replaceAll("'", '')).toContain(rule);
  expect((await pair.run('user list', active)).output).toContain(USER.username);
  await late.endAsync();
  if (parts.includes('adoptedUser')) await (await clientOf(pair, active, 'adopted', ADOPTED)).endAsync();
  if (parts.includes('backoff')) {
    expect(rules.output.replaceAll("'", '')).toContain(FAMILY_RULE);
    const ofMember = await pair.run('rule list', active, ['--for', USER_GROUP.member]);
    expect(ofMember.output).toContain(USER_GROUP.filter);
    const [api, { name, address, settings, gets }] = [pair.client(active), PAUSED];
    const { queues, details } = await api.get('/declared-queues', { name });
    expect(details).toMatchObject({ ...settings, sources: { failuresMax: 'queue create or set' } });
    const paused = queues.filter(({ isPaused }) => isPaused).map((one) => one.name);
    expect(paused).toEqual([name, 'prints']);
    await api.post('/declared-queues', { type: 'set', name, reset: ['redeliveryDelay'] });
    expect((await api.get('/declared-queues', { name })).details?.redeliveryDelay).toBe(1_000);
    for (const one of paused) await api.post('/declared-queues', { type: 'resume', name: one });
    const packer = await clientOf(pair, active, 'packer', { clean: true, properties: {} });
    expect(await readFrom(packer, address, gets.length)).toEqual(gets);
    await packer.endAsync();
  }
  if (parts.includes('declaredQueue')) {
    const printer = await clientOf(pair, active, 'printer', { clean: true, properties: {} });
    expect(await readFrom(printer, QUEUE.address, QUEUE.gets.length)).toEqual(QUEUE.gets);
    expect(await readFrom(printer, QUEUE.refusedAddress, 1)).toEqual([QUEUE.refused]);
    await printer.endAsync();
  }
  if (parts.includes('managedQueue')) {
    expect((await pair.run('queue list --on', active)).output).toMatch(/labels .*created by an operator/);
    const [failed, ...others] = MANAGED.gets;
    expect(await failOnce(pair, active)).toBe(failed);
    const labeller = await clientOf(pair, active, 'next labeller', { clean: true, properties: {} });
    expect(await readFrom(labeller, MANAGED.refusedAddress, 1)).toEqual([failed]);
    expect(await readFrom(labeller, MANAGED.address, others.length)).toEqual(others);
    await labeller.endAsync();
  }
  if (parts.includes('amqp')) expect(await readAmqp(amqp[active])).toEqual(AMQP_GETS);
  if (parts.includes('xa')) await expectXa(pair, active, openwire[active]);
  if (parts.includes('limits')) await expectLimits(pair, active);
  if (parts.includes('routing')) await expectRouting(amqp[active]);
  if (parts.includes('stomp')) expect(await readStomp(stomp[active])).toEqual(STOMP_GETS);
  if (parts.includes('grants')) {
    const { output } = await pair.run('operator list --on', active);
    for (const word of Object.values(GRANTS)) expect(output).toContain(word);
  }
  // These come last, because one waits for a will.
  for (const { clientId, gets } of ABSENT.filter((each) => each.gets.length > 0)) {
    const client = newClient(pair, active, clientId);
    const got = messages(client, gets.length);
    client.connect();
    expect((await got).map(({ payload }) => String(payload))).toEqual(gets);
    await client.endAsync();
  }
  await expectEqualStores(pair);
}

/** The settings that operators gave, by queue. */
const OWN_SETTINGS: Record<string, object> = {
  [MANAGED.name]: { failuresMax: 2 },
  [PAUSED.name]: PAUSED.settings,
  refunds: { deadLetterQueue: 'failed', prefetchMax: 5 },
  latest: { whenFull: 'dropOldest' },
  sales: { redeliveryDelay: 0, deadLetterExchange: 'rejected' },
  'sales.rejected': { redeliveryDelay: 0 },
};

/** Queues and durable subscriptions get today's defaults before any client uses them, and keep what an operator set. */
async function expectSettings(pair: PairUnderTest, active: ServerName, archive: Archive): Promise<void> {
  const names: string[] = [];
  await readKilledStore(archive.name, ({ queues }) => {
    for (const { name } of queues.all())
      if (!isDeadLetterQueue(name) && !name.startsWith('forward/')) names.push(name);
  });
  expect(names.length > 0).toBe(archive.parts.includes('declaredQueue'));
  for (const name of names)
    await expect
      .poll(async () => ({ name, ...(await pair.client(active).get('/declared-queues', { name })).details }))
      .toMatchObject({ name, redeliveryDelay: 1_000, whenFull: 'refuse', ...OWN_SETTINGS[name] });
}
