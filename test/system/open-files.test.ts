/**
 * If the system allows a server few open files, clients don't use up those that the server needs.
 *
 * @module-tag integration
 */
import { connect as dial, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { connect as connectPacket } from '../../src/verify/simulator/clients/mqtt-bytes.ts';
import { freshPair, Traffic } from '../support/processes/traffic.ts';

const FILES = 200;

/** Sets both limits, because Node raises the soft one to the hard one. */
const allowing = (files: number): string[] => ['prlimit', `--nofile=${files}:${files}`];

test('more clients come than there are files: some are turned away, and the server goes on and takes messages', async () => {
  const pair = await freshPair(['log.file=']);
  pair.hosts.primary = { ...pair.hosts.primary, command: allowing(FILES) };
  const server = pair.start('primary', ['--new-pair']);
  // Each request for the status would use an open file for some seconds.
  await server.line(/switched to STANDALONE/);
  await server.line(/the limit for open files .* allows only \d+ clients.*\[LS_OPEN_FILES_LIMIT\]/);
  const traffic = await Traffic.start(pair, 100);
  const sockets: Socket[] = [];
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  const answered = await Promise.all(
    Array.from({ length: 2 * FILES }, (_, n) => {
      const socket = dial({ host: '127.0.0.1', port: pair.ports.primary.mqtt });
      sockets.push(socket);
      return new Promise<boolean>((resolve) => {
        socket.on('connect', () => socket.write(connectPacket(`c${n}`, true, 60)));
        socket.on('data', () => resolve(true));
        socket.on('error', () => undefined);
        socket.on('close', () => resolve(false));
      });
    }),
  );
  const taken = answered.filter((isTaken) => isTaken).length;
  expect(taken).toBeGreaterThan(50);
  expect(taken).toBeLessThan(FILES - 60);
  await server.line(/\[LS_OPEN_FILES\]/);
  expect(server.lines.filter((line) => line.includes('[LS_OPEN_FILES]'))).toHaveLength(1);
  await traffic.waitForAcks(200);
  await traffic.expectNothingLost();
});

test('where there are too few even to load the program, it says so in one sentence', async () => {
  const pair = await freshPair();
  pair.hosts.primary = { ...pair.hosts.primary, command: allowing(40) };
  const server = pair.start('primary');
  expect(await server.ended).toBe(1);
  expect(server.lines).toEqual([
    expect.stringMatching(/^lockstep: the limit for open files .*\[LS_CLI_OPEN_FILES\]$/),
  ]);
});
