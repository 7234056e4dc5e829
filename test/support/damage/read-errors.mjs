/**
 * Imitates sectors that a disk can't read: a read fails with EIO if it would return `UNREADABLE`. As on a disk, writing
 * the sector again heals it. A mapped file shows the bytes themselves, where the kernel would send SIGBUS.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

export const UNREADABLE = '<bad\x01sector>';

/** The environment in which a program and its child processes have these read errors. */
export const FAILING_READS = { NODE_OPTIONS: `--import=${import.meta.url}?on` };

function checked(result, bytes = result) {
  if (!bytes.includes(UNREADABLE)) return result;
  throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO', errno: -5, syscall: 'read' });
}

const filled = (view, offset, length) =>
  Buffer.from(view.buffer, view.byteOffset + (typeof offset === 'number' ? offset : 0), length);

/** Makes the reads of this process fail. Returns the function that ends this. */
export async function failReads() {
  const handle = await fs.promises.open(process.execPath);
  await handle.close();
  const handles = Object.getPrototypeOf(handle);
  const whole = (result) => checked(result);
  const checks = [
    [fs, 'readSync', (count, [, view, offset]) => checked(count, filled(view, offset, count))],
    [fs, 'readFileSync', whole],
    [fs.promises, 'readFile', (reading) => reading.then(whole)],
    [handles, 'readFile', (reading) => reading.then(whole)],
    [
      handles,
      'read',
      (reading, [, offset]) =>
        reading.then((result) => checked(result, filled(result.buffer, offset, result.bytesRead))),
    ],
  ];
  const restore = checks.map(([owner, name, check]) => {
    const original = owner[name];
    owner[name] = function (...terms) {
      return check(original.apply(this, terms), terms);
    };
    return () => (owner[name] = original);
  });
  syncBuiltinESMExports();
  return () => {
    for (const undo of restore) undo();
    syncBuiltinESMExports();
  };
}

if (import.meta.url.endsWith('?on')) await failReads();
