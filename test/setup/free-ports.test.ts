/** The ports of a pair beside others. Source: docs/setup/several-pairs.md. */
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { checkPorts, freeOffset, listeningAt, portsAt, type Neighbours } from '../../src/setup/free-ports.ts';

const beside = (offsets: readonly number[], listening: readonly number[] = []): Neighbours => ({
  pairs: offsets.map((offset) => ({ name: `at-${offset}`, ports: Object.values(portsAt(offset)) })),
  isListening: (port) => Promise.resolve(listening.includes(port)),
});

test('a new pair avoids the ports of other pairs and programs', async () => {
  expect(await freeOffset(beside([0, 20]))).toBe(10);
  expect(await freeOffset(beside([0, 20], [8093]))).toBe(30);
  // At 80, the backchannel would have the port of the first pair's web console.
  expect(await freeOffset(beside([0, 10, 20, 30, 40, 50, 60, 70]))).toBe(160);
});

test('the second machine refuses ports that are taken there, and suggests free ones', async () => {
  await expect(
    checkPorts({ offset: 10, hasTls: true, isFromSeed: true }, beside([0], [8893])),
  ).rejects.toThrow(/8893 is used by another program\n.*on the other machine.*--port-offset 20,/);
});

test('the only pair of a machine gets the default ports, even while another broker has them', async () => {
  const wanted = { offset: 0, hasTls: false, isFromSeed: false };
  await expect(checkPorts(wanted, beside([], [1883]))).resolves.toBeUndefined();
});

test('a port on which a program listens is found', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const isListening = await listeningAt('127.0.0.1')((server.address() as AddressInfo).port);
  server.close();
  expect(isListening).toBe(true);
});
