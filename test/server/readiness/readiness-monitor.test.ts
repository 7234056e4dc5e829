/** A server that can't compare itself with the other one says so, and compares only after a change. Source: docs/operate/status.md. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { errorText, otherServer, required, type ServerName } from '../../../src/base/index.ts';
import { certificatesOf } from '../../../src/io/net/index.ts';
import type { RpcHandler, RpcResult } from '../../../src/ports/index.ts';
import { loadProfile, projectDirectory } from '../../../src/profile/index.ts';
import { CheckGuard } from '../../../src/runtime/monitor/index.ts';
import { HealthResults } from '../../../src/runtime/pair/health-results.ts';
import { ChangedCertificates } from '../../../src/server/readiness/changed-certificates.ts';
import { ReadinessMonitor, type ReadinessDeps } from '../../../src/server/readiness/readiness-monitor.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { TestAuthority } from '../../support/test-authority.ts';

/** Both have three listeners with TLS, and a certificate for one further host. */
async function twoServers() {
  const [clock, authority, log] = [new SimClock(), TestAuthority.create(), { write: () => undefined }];
  const { certificateFile, keyFile } = authority.issue('both', { names: ['localhost'] });
  mkdirSync(join(authority.directory, 'sni'));
  authority.issue('gate', { names: ['gate.test'] }, 'sni/gate.test');
  const passwordFile = join(authority.directory, 'ldap-password');
  writeFileSync(passwordFile, 'last year');
  const handlers: Partial<Record<ServerName, RpcHandler>> = {};
  /** Replaces the responses to that server's requests. */
  const responses: Partial<Record<ServerName, RpcResult<unknown>>> = {};
  const serverOf = async (server: ServerName) => {
    const profile = await loadProfile({
      ...{ server, home: authority.directory, purpose: 'look' },
      file: join(projectDirectory, 'profiles/haprofile1', server, 'peer.yaml'),
      sets: [
        'pair.secret=a-secret-of-the-tests-0123456789',
        ...['mqtts', 'wss', 'amqps'].map((name) => `listeners.${name}.enabled=true`),
        ...[`tls.certificateFile=${certificateFile}`, `tls.keyFile=${keyFile}`],
        ...['ldap.servers=ldaps://127.0.0.1', 'ldap.base=dc=test', 'ldap.bindDn=cn=pair,dc=test'],
        `ldap.passwordFile=${passwordFile}`,
        `tls.sniDirectory=${join(authority.directory, 'sni')}`,
      ],
    });
    const certificates = await certificatesOf(profile, { clock, log });
    const [guard, health] = [new CheckGuard(clock, log), new HealthResults(clock, () => undefined)];
    const state = server === 'primary' ? 'ACTIVE' : 'PASSIVE';
    const probeSoon = vi.fn();
    const monitor = new ReadinessMonitor({
      ...{ profile, certificates, guard, clock, next: () => profile, running: { current: profile } },
      mayConnect: () => true,
      directory: { status: { state: 'up', why: '' }, probeSoon },
      pair: { state, health, peerHello: { incarnation: 'run' } } as ReadinessDeps['pair'],
      rpc: {
        handle: (_, handler) => void (handlers[server] = handler),
        request: async (_, body) =>
          responses[server] ??
          required(
            handlers[otherServer(server)],
            'a handler',
          )(structuredClone(body)).then(
            (value) => ({ kind: 'answered', value: structuredClone(value) }),
            (failure) => ({ kind: 'refused', why: errorText(failure) }),
          ),
      },
    });
    onTestFinished(() => monitor.close());
    const loaded = required(certificates.get('mqtts'), 'the certificates');
    return { guard, loaded, probeSoon, unmet: () => health.lacks.map(({ why }) => why) };
  };
  return {
    clock,
    responses,
    passwordFile,
    primary: await serverOf('primary'),
    secondary: await serverOf('secondary'),
  };
}

test.each<RpcResult<unknown>>([
  { kind: 'refused', why: 'too large' },
  { kind: 'silent', why: 'no response' },
  { kind: 'answered', value: 'nonsense' },
])('an exchange that keeps failing is an unmet need: %j', async (response) => {
  const { clock, responses, secondary } = await twoServers();
  Object.assign(responses, { primary: response, secondary: response });
  await clock.run(2_500);
  expect(secondary.unmet()).toEqual([]);
  await clock.run(5_000);
  expect(secondary.unmet()).toEqual([expect.stringContaining("can't compare its listeners")]);
  // One direction is enough.
  delete responses.primary;
  await clock.run(3_000);
  expect(secondary.unmet()).toEqual([]);
  await clock.run(70_000);
  expect(secondary.unmet()).toEqual([]);
});

test('a bug in the comparison is an unmet need and a failed check, until the comparison works again', async () => {
  const { clock, secondary } = await twoServers();
  const bug = vi.spyOn(secondary.loaded.current.shown[0], 'raw', 'get').mockImplementation(() => {
    throw new Error('planted');
  });
  await clock.run(10_000);
  expect(secondary.unmet()).toEqual(['a bug keeps it from checking its listeners (planted)']);
  expect(secondary.guard.failures).toContainEqual({ name: 'listeners', why: 'planted' });
  bug.mockRestore();
  await clock.run(3_000);
  expect([secondary.unmet(), secondary.guard.failures]).toEqual([[], []]);
});

test('a host is compared once for all listeners, and again only after a change', async () => {
  const { clock, secondary } = await twoServers();
  await clock.run(5_000);
  const spyOnHost = () =>
    vi.spyOn(
      required(secondary.loaded.current.shownByHost.get('gate.test'), 'its certificates')[0],
      'checkHost',
    );
  const before = spyOnHost();
  await clock.run(30_000);
  expect(before).toHaveBeenCalledTimes(0);
  await secondary.loaded.reload();
  const after = spyOnHost();
  await clock.run(5_000);
  // Once for the report, and once for the comparison.
  expect(after).toHaveBeenCalledTimes(2);
});

test('a directory with many certificates is listed once for all the rounds that read them', async () => {
  const { loaded } = (await twoServers()).secondary;
  const files = vi
    .spyOn(loaded, 'files')
    .mockResolvedValue(Array.from({ length: 300 }, (_, n) => `${n}.crt`));
  vi.spyOn(loaded, 'changeOf').mockImplementation(async (file) =>
    file === '299.crt' ? 'has changed' : null,
  );
  const changed = new ChangedCertificates([loaded]);
  for (let round = 0; round < 4; round += 1) await changed.check();
  expect([changed.current?.file, files.mock.calls.length]).toEqual(['299.crt', 1]);
});

test('a new password file makes the server try the directory again', async () => {
  const { clock, passwordFile, secondary } = await twoServers();
  let version = 0;
  await expect
    .poll(async () => {
      writeFileSync(passwordFile, `version ${(version += 1)}`);
      await clock.run(5_000);
      return secondary.probeSoon.mock.calls.length;
    })
    .toBeGreaterThan(0);
});
