/**
 * One machine is a clone of the other, including its store. Two stores with the same id never count as two.
 * Source: PROTOCOL.md §2 Grow, Consent; REASONS.md A14.
 */
import { expect, test } from 'vitest';
import { TestPair } from '../../support/memory/test-pair.ts';

/** Restores the secondary's machine from an image of the primary's, and starts it. */
async function cloned(): Promise<TestPair> {
  const pair = await TestPair.startProtected();
  pair.secondary.crash();
  await pair.waitForStates('STANDALONE/-');
  pair.secondary.cloneFrom(pair.primary);
  pair.secondary.start();
  return pair;
}

test('a cloned store gets a full synchronisation and an id of its own before it counts as a second one (Grow)', async () => {
  const pair = await cloned();
  await pair.waitForStates('ACTIVE/PASSIVE');
  expect(pair.primary.disk.current).not.toBe(pair.secondary.disk.current);
  expect(pair.codes).toContain('secondary: LS_STORE_CLONED');
});

test('nothing is acknowledged while the disk of a server that was cloned does not answer (Ack)', async () => {
  const pair = await cloned();
  await pair.waitForStates('ACTIVE/PASSIVE');
  const client = await pair.client().connect();
  pair.secondary.freeze('process');
  expect(await client.hasAck(client.publish('one'), 500)).toBe(false);
});
