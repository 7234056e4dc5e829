/**
 * Services on one of many servers, with real databases: members with an encrypted connection, and many that
 * write at the same time. Source: docs/features/services.md.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { serverCertificate } from '../../src/io/certificates/index.ts';
import type { RegistryRow } from '../../src/features/services/core/index.ts';
import { DatabaseRegistry } from '../../src/features/services/io/registry/index.ts';
import type { ServiceRegistry } from '../../src/features/services/ports/index.ts';
import {
  DATABASE_KINDS,
  startDatabase,
  type Database,
  type DatabaseKind,
} from '../support/servers/database.ts';
import { authority } from '../support/processes/pair-certificate.ts';
import { TestService, overlaps, type ServiceRun } from '../support/processes/test-service.ts';
import { Members } from '../support/processes/members.ts';
import { freshPair } from '../support/processes/traffic.ts';

const LEASE_MS = 9_000;
const NAMES = ['m1', 'm2'];

/** With a certificate of the test authority, and a user who is only accepted with TLS. */
async function encrypted(kind: DatabaseKind): Promise<Readonly<{ database: Database; url: string }>> {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-database-tls-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text, { mode: 0o600 });
    return join(directory, name);
  };
  const { certificate, key } = serverCertificate(authority, 'database', ['localhost', '127.0.0.1']);
  const [own, secret] = [file('server.crt', certificate), file('server.key', key)];
  const ca = file('ca.crt', authority.certificate);
  if (process.getuid?.() === 0) execFileSync('chown', ['-R', 'nobody:nogroup', directory]);
  chmodSync(directory, 0o755);
  if (kind === 'postgres') {
    const rules = file('rules', 'hostssl all tls 127.0.0.1/32 trust\nhost all lockstep 127.0.0.1/32 trust\n');
    if (process.getuid?.() === 0) execFileSync('chown', ['nobody:nogroup', rules]);
    const words = ['ssl=on', `ssl_cert_file=${own}`, `ssl_key_file=${secret}`, `hba_file=${rules}`];
    const database = await startDatabase(
      kind,
      words.flatMap((word) => ['-c', word]),
    );
    await database.run('create role tls superuser login');
    const url = database.url.replace('lockstep@127.0.0.1', 'tls@localhost');
    return { database, url: `${url}?sslmode=verify-full&sslrootcert=${ca}` };
  }
  const database = await startDatabase(kind, [`--ssl-cert=${own}`, `--ssl-key=${secret}`]);
  await database.run(`create user tls identified by 'sesame' require ssl; grant all on site.* to tls`);
  const url = database.url.replace('root@127.0.0.1', 'tls:sesame@localhost');
  return { database, url: `${url}?ssl-mode=VERIFY_IDENTITY&ssl-ca=${ca}` };
}

test.each(DATABASE_KINDS)(
  '%s: a service has one owner, through its death and a database that hangs',
  async (kind) => {
    const { database, url } = await encrypted(kind);
    const pair = await freshPair();
    const diary = await TestService.open(pair, 'scan');
    const registry = `kind: ${kind}, url: "${url}", heartbeat: 900, lease: ${LEASE_MS}`;
    const services = `{ scan: { command: [${diary.program}, ${diary.file}] } }`;
    const members = await Members.of(pair, NAMES, { registry, services });
    for (const name of NAMES) members.start(name);
    const after = (token: number): Promise<ServiceRun> =>
      pair.until(
        `somebody after ${token}\n${members.lines.join('\n')}`,
        async () => (await diary.runs()).find((turn) => turn.token > token) ?? null,
      );
    const first = await after(0);
    members.signal(first.server, 'SIGKILL');
    const second = await after(first.token);
    expect(second.server).not.toBe(first.server);
    members.start(first.server);

    database.freeze();
    await diary.waitForSilence(second.server, second.token);
    // No member takes it while the registry is unavailable.
    await new Promise((settle) => setTimeout(settle, LEASE_MS + 3_000));
    expect(await diary.runs()).toHaveLength(2);
    database.thaw();
    const third = await after(second.token);
    await pair.until('it goes on', async () =>
      (await diary.runs()).some((turn) => turn.token === third.token && turn.to > third.from + LEASE_MS * 2)
        ? true
        : null,
    );
    const turns = await diary.runs();
    expect(turns).toHaveLength(3);
    expect(overlaps(turns)).toEqual([]);
    console.log(`${kind}: ${members.lines.filter((line) => /registry/.test(line)).join('\n')}`);
  },
);

test.each(DATABASE_KINDS)(
  '%s: of forty that take, renew and free at once none is in another one’s way',
  async (kind) => {
    const { url } = await startDatabase(kind);
    const services = ['scan', 'report', 'archive'];
    const all = Array.from(
      { length: 40 },
      (_, number) =>
        new DatabaseRegistry({
          kind,
          url,
          passwordFile: '',
          caFile: '',
          name: `m${number}`,
          run: 'one',
          location: { host: '127.0.0.1', port: 8301, pair: 'test' },
          heartbeatMs: 15_000,
          leaseMs: 180_000,
        }),
    );
    onTestFinished(() => Promise.all(all.map((one) => one.close())).then(() => undefined));
    await all[0]?.join(services);
    await Promise.all(all.map((one) => one.join(services)));
    const owners = new Map<string, ServiceRegistry>();
    let turns = 0;
    const turn = async (me: ServiceRegistry, service: string): Promise<void> => {
      const row = (await me.read()).get(service) as RegistryRow;
      const token = row.owner === null ? await me.acquire(service, row) : null;
      if (token === null) return;
      expect(owners.has(service)).toBe(false);
      owners.set(service, me);
      for (let times = 0; times < 3; times += 1) expect(await me.renew(service, token)).toBe(true);
      owners.delete(service);
      await me.release(service, token);
      turns += 1;
    };
    for (let round = 0; round < 100; round += 1)
      await Promise.all(all.map((me, number) => turn(me, services[(number + round) % 3] ?? 'scan')));
    expect(turns).toBeGreaterThan(100);
    console.log(`${kind}: ${turns} turns`);
  },
);
