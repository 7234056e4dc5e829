/** How the test client of a drill verifies the servers. */
import { X509Certificate } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { drillEndpoints } from '../../src/cli/drill/endpoints.ts';
import { profileOf } from '../../src/cli/target-options.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';
import { TestAuthority } from '../support/test-authority.ts';

test("it trusts the pair's ca.crt, and accepts the name that clients use for that server", async () => {
  const [directory, authority] = [await scratchDirectory('drill'), TestAuthority.create()];
  await writeFile(join(directory, 'ca.crt'), authority.certificate);
  const { certificateFile, keyFile } = authority.issueLocal();
  for (const [server, other] of [
    ['primary', 'secondary'],
    ['secondary', 'primary'],
  ] as const) {
    const profile = {
      server,
      pair: { name: 'plant', secret: 'only-for-this-test-1234' },
      peer: { host: '127.0.0.1', clientHost: `${other}.test` },
      lock: { file: 'lock.lck' },
      gateway: { host: '127.0.0.1' },
      store: { path: 'store' },
      listeners: { mqtt: { enabled: false }, mqtts: { enabled: true } },
      tls: { certificateFile, keyFile },
    };
    await mkdir(join(directory, server));
    await writeFile(join(directory, server, 'peer.yaml'), JSON.stringify(profile));
  }
  const options = { on: 'primary', profile: directory, kind: 'peer', set: [] } as const;
  const endpoints = await drillEndpoints(await profileOf('primary', options, 'look'), options);
  const accepting = (name: string): boolean[] => {
    const certificate = new X509Certificate(
      authority.issue(name, { names: [`DNS:${name}`] }).cert,
    ).toLegacyObject();
    return endpoints.map(({ host, tls }) => tls?.checkServerIdentity?.(host, certificate) === undefined);
  };
  expect(String(endpoints[0]?.tls?.ca)).toContain(String(authority.certificate).trim());
  expect(accepting('primary.test')).toEqual([true, false]);
  expect(accepting('secondary.test')).toEqual([false, true]);
  expect(accepting('another.test')).toEqual([false, false]);
});
