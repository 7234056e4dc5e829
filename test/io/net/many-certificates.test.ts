/**
 * Reading a directory full of certificates does not delay clients: the work in one turn of the event loop
 * does not depend on their number.
 *
 * @module-tag slow
 */
import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type * as tls from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Certificates } from '../../../src/io/net/index.ts';
import { SystemClock } from '../../../src/io/system/index.ts';
import { NO_TLS } from './listener-fixture.ts';
import { TestAuthority } from '../../support/test-authority.ts';

let turn = 0;
const madeIn = new Map<number, number>();

vi.mock('node:tls', async (original) => {
  const real = await original<typeof tls>();
  return {
    ...real,
    createSecureContext: (...parts: Parameters<typeof tls.createSecureContext>) => {
      madeIn.set(turn, (madeIn.get(turn) ?? 0) + 1);
      return real.createSecureContext(...parts);
    },
  };
});

test('however many certificates there are, one turn makes few of them ready', async () => {
  const authority = TestAuthority.create();
  const { certificateFile, keyFile } = authority.issue('server');
  const sniDirectory = join(authority.directory, 'sni');
  mkdirSync(sniDirectory);
  for (let n = 0; n < 200; n += 1) {
    copyFileSync(certificateFile, join(sniDirectory, `host-${n}.example.crt`));
    copyFileSync(keyFile, join(sniDirectory, `host-${n}.example.key`));
  }
  let isStopped = false;
  onTestFinished(() => void (isStopped = true));
  const count = (): void => {
    turn += 1;
    if (!isStopped) setImmediate(count);
  };
  count();
  const options = { ...NO_TLS, certificateFile, keyFile, sniDirectory };
  const certificates = await Certificates.read({
    options,
    clock: new SystemClock(),
    log: { write: () => undefined },
  });
  expect(certificates.current.byHost.size).toBe(200);
  expect(Math.max(...madeIn.values())).toBeLessThan(5);
});
