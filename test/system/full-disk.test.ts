/**
 * The disk of a store is full: the process stops cleanly, and the pair is protected again when there is
 * space. Source: PROTOCOL.md §2 Ack.
 *
 * @module-tag integration
 */
import { expect, test } from 'vitest';
import { protectedPair, Traffic } from '../support/processes/traffic.ts';

/** Enough for a new store, but too little for its state. Without root, a disk can't be fuller than this. */
const ROOM = ['prlimit', '--fsize=8500'];

test('a passive that has no room for its state says so and ends with exit code 7; the active serves on, and both protect each other when there is room (Ack)', async () => {
  const { pair, active, passive } = await protectedPair(['log.file=']);
  // After it was killed, it must rebuild its state from the journal.
  pair.server(passive).kill('SIGKILL');
  await pair.server(passive).ended;
  await pair.waitForState(active, 'STANDALONE');
  const place = pair.hosts[passive];
  pair.hosts[passive] = { ...place, command: ROOM };
  const server = pair.start(passive);
  expect(await server.ended, pair.transcript()).toBe(7);
  expect(server.lines.join('\n')).toMatch(
    /This server stops to protect the messages: the state in .*\[LS_SERVER_STOPPED\]/,
  );
  expect(server.lines.join('\n')).not.toContain('Node.js v');
  await pair.waitForState(active, 'STANDALONE');
  pair.hosts[passive] = place;
  pair.start(passive);
  expect(await pair.waitUntilProtected()).toEqual({ active, passive });
  const traffic = await Traffic.start(pair, 50);
  await traffic.expectNothingLost();
});
