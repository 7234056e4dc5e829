/**
 * If another program has taken a client port, clients wait only until it is free or the other server is
 * active. Source: PROTOCOL.md §2 Claim; REASONS.md G1.
 */
import { expect, test } from 'vitest';
import { TestPair } from '../../support/memory/test-pair.ts';

const HELD = 'Secondary Server does not serve: the port for clients is in use by another program';

test('a passive whose port is taken strikes nobody off, says why it does not serve, and does when the port is free (Claim)', async () => {
  const pair = await TestPair.startProtected();
  pair.secondary.port.occupy();
  pair.primary.crash();
  await pair.run(20_000);

  expect([pair.states, pair.inSync]).toEqual(['-/PASSIVE', 'primary+secondary']);
  expect(pair.lines.filter(({ text }) => text.includes(HELD))).toHaveLength(1);
  expect(pair.ended).toEqual([]);

  pair.secondary.port.vacate();
  await pair.waitForStates('-/STANDALONE', 5_000);
  const client = await pair.client().connect();
  expect(await client.hasAck(client.publish('one'), 1_000)).toBe(true);
});

test('the former active serves again while the port of the other is still taken (Claim, Turn)', async () => {
  const pair = await TestPair.startProtected();
  pair.secondary.port.occupy();
  pair.primary.crash();
  await pair.run(6_000);
  pair.primary.start();

  await pair.waitForStates('ACTIVE/PASSIVE');
  expect(pair.ended).toEqual([]);
});

test('a switchover to a server that does not get its port ends where it began (Claim)', async () => {
  const pair = await TestPair.startProtected();
  pair.secondary.port.occupy();
  pair.primary.server?.pair.requestSwitchover('test');

  await pair.until(() => pair.states.startsWith('WAITING'), 5_000);
  await pair.waitForStates('ACTIVE/PASSIVE', 5_000);
  expect(pair.ended).toEqual([]);
});

test('a switchover closes the ports before the floating addresses may go', async () => {
  const pair = await TestPair.startProtected();
  const { connections, pair: driver } = pair.primary.server;
  const close = connections.close.bind(connections);
  const tookClients: boolean[] = [];
  connections.close = (...terms) => {
    tookClients.push(driver.takesClients);
    return close(...terms);
  };
  driver.requestSwitchover('test');

  await pair.waitForStates('PASSIVE/ACTIVE', 5_000);
  expect(tookClients[0]).toBe(true);
});

test('who connects while a claim is under way is served by it (Claim)', async () => {
  const pair = await TestPair.startProtected();
  pair.share.slow('secondary', 20);
  pair.primary.crash();
  const { port } = pair.secondary;
  expect(await pair.until(() => port.isBound, 10_000)).toBe(true);
  const client = pair.client();
  await client.connect(1_000);
  expect(pair.states).toBe('-/STANDALONE');
});

test('a port that is taken while the peer catches up with a claim that keeps it leaves the service to that peer (Consent)', async () => {
  const pair = await TestPair.startProtected();
  pair.primary.crash();
  pair.secondary.crash();
  pair.primary.start();
  pair.secondary.start();
  await pair.until(() => pair.states.includes('ACTIVE'), 60_000);
  const [active, passive] = pair.states.startsWith('ACTIVE')
    ? [pair.primary, pair.secondary]
    : [pair.secondary, pair.primary];
  passive.disk.holdSyncs();
  expect(await pair.until(() => !active.port.isBound, 2_000)).toBe(true);
  active.port.occupy();
  passive.releaseSyncs();

  expect(await pair.until(() => passive.port.isOpen, 10_000)).toBe(true);
  expect([passive.server?.pair.state, pair.ended]).toEqual(['ACTIVE', []]);
  await pair.client().connect();
});
