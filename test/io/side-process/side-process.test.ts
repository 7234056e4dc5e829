/**
 * A server's side process: it makes the same calls as any process, and if one hangs, only its caller waits.
 */
import { pbkdf2Sync, scryptSync } from 'node:crypto';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import fs from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NodeScrypt } from '../../../src/io/passwords/index.ts';
import * as door from '../../../src/io/side-process/index.ts';
import { builtFile } from '../../support/built-files.ts';

const SCRIPT = builtFile('side-main');
/** More than Node's number of threads. */
const HANGING = 9;

function rig() {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-side-'));
  const side = door.useSideProcess(new door.SideProcess(SCRIPT, new door.UnresponsivePaths(50, 50)));
  onTestFinished(() => {
    side.end();
    rmSync(folder, { recursive: true });
  });
  return { folder, side };
}

/** A call that waits until somebody writes there. */
function hanging(folder: string, name: string): Promise<unknown> {
  const pipe = join(folder, name);
  execFileSync('mkfifo', [pipe]);
  return door.readFile(pipe);
}

test('files, names and refusals come as Node gives them', async () => {
  const { folder } = rig();
  const file = join(folder, 'file');
  writeFileSync(file, 'text');
  const [sent, own] = [await door.lstat(file), await fs.lstat(file)];
  // Later versions of Node also have private fields, which are not sent.
  expect(Object.entries(sent)).toEqual(Object.entries(own));
  expect(sent.mtime).toEqual(own.mtime);
  expect((await door.lstat(file, { bigint: true })).isFile()).toBe(true);
  expect((await door.stat(folder)).isDirectory()).toBe(true);
  expect(await door.readFile(file)).toEqual(Buffer.from('text'));
  expect(await door.readFile(file, 'utf8')).toBe('text');
  await expect(door.readdir(join(folder, 'none'))).rejects.toMatchObject({ code: 'ENOENT' });

  const open = await door.open(file, 'r+');
  await open.appendFile(Buffer.from('TEXT, and more'));
  expect(String(await open.read(4, 2))).toBe('XT, ');
  expect((await open.stat()).size).toBe(14);
  await open.close();

  const server = createServer().listen(0, 'localhost');
  await once(server, 'listening');
  server.close();
  expect((await door.lookup('localhost')).map(({ address }) => address)).toContain('127.0.0.1');
});

test('passwords are hashed there, so that the journal has the threads of the server for itself', async () => {
  const { side } = rig();
  const call = vi.spyOn(side, 'call');
  const [password, salt] = [Buffer.from('geheim'), Buffer.alloc(16, 1)];
  const hashes = new NodeScrypt();
  const [slow, quick] = [
    await hashes.scrypt(password, salt, { logN: 10, r: 8, p: 1 }),
    await hashes.pbkdf2(password, salt, 101),
  ];
  expect(Buffer.from(slow)).toEqual(scryptSync(password, salt, 32, { N: 1024, r: 8, p: 1 }));
  expect(Buffer.from(quick)).toEqual(pbkdf2Sync(password, salt, 101, 64, 'sha512'));
  expect(call.mock.calls.map(([name]) => name)).toEqual(['scrypt', 'pbkdf2']);
});

test(
  'nobody waits for calls that hang but who made them, and a server that stops gives them up',
  { tags: ['slow'] },
  async () => {
    const { folder, side } = rig();
    const calls = Array.from({ length: HANGING }, (_, n) => hanging(folder, `pipe-${n}`));
    const ends = Promise.allSettled(calls);
    const file = join(folder, 'file');
    writeFileSync(file, 'text');
    expect(await door.readFile(file, 'utf8')).toBe('text');
    expect(await fs.readFile(file, 'utf8')).toBe('text');
    side.stopWaiting();
    expect(new Set((await ends).map(({ status }) => status))).toEqual(new Set(['rejected']));
    // Returns the last lines of a log.
    expect(await door.readFile(file, 'utf8')).toBe('text');
  },
);

test('a side process that has ended refuses what it was asked, and the next question has another one', async () => {
  const { folder, side } = rig();
  const call = hanging(folder, 'pipe');
  // The requests are made in this order.
  await door.stat(folder);
  side.end();
  await expect(call).rejects.toThrow(/the side process stopped unexpectedly/);
  expect((await door.stat(folder)).isDirectory()).toBe(true);
});
