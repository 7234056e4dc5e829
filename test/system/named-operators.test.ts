/**
 * People with passwords and programs with tokens, with two real servers. Each can do what its role allows,
 * even after a failover. Source: docs/clients/access.md.
 *
 * @module-tag integration
 */
import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { request } from 'node:https';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { authority, certificateSettings } from '../support/processes/pair-certificate.ts';
import { protectedPair } from '../support/processes/traffic.ts';

const PASSWORD = 'a-password-Ünlike-any-other';

/** Returns the HTTP status, as curl with the authority's certificate would. */
const asked = (port: number, authorization: string, order: string | null = null): Promise<number> =>
  new Promise((resolve, reject) => {
    const path = order === null ? '/status' : `/${order}`;
    const way = { host: '127.0.0.1', port, path, ca: authority.certificate, agent: false } as const;
    const body = order === null ? '' : '{"why":"a test"}';
    const headers = { authorization, 'content-length': Buffer.byteLength(body) };
    const asking = request({ ...way, method: order === null ? 'GET' : 'POST', headers }, (response) => {
      response.resume().on('end', () => resolve(response.statusCode ?? 0));
    });
    asking.on('error', reject);
    asking.end(body);
  });

test('a password and a token are good on both servers and after a failover, each with its role, and the log names who gave an order', async () => {
  const { pair, active, passive } = await protectedPair(await certificateSettings());
  const at = (name: ServerName): number => pair.ports[name].admin;
  const ann = `Basic ${Buffer.from(`ann:${PASSWORD}`).toString('base64')}`;

  // Sent to the standby, which forwards them to the active server.
  const added = await pair.run(
    'operator add --on',
    passive,
    ['ann', '--role', 'run', '--password-stdin'],
    `${PASSWORD}\n`,
  );
  expect(added.code, added.output).toBe(0);
  const made = await pair.run('operator token --on', active, ['grafana', '--role', 'look']);
  const monitor = `Bearer ${/^lst_\S+$/m.exec(made.output)?.[0] ?? made.output}`;

  const judge = async (name: ServerName): Promise<void> => {
    await pair.until(`grafana known to the ${name}`, async () =>
      (await asked(at(name), monitor)) === 200 ? true : null,
    );
    expect(await asked(at(name), ann)).toBe(200);
    expect(await asked(at(name), ann, 'reload')).toBe(200);
    expect(await asked(at(name), ann, 'stop')).toBe(403);
    expect(await asked(at(name), monitor, 'reload')).toBe(403);
    expect(await asked(at(name), 'Bearer lst_another')).toBe(401);
  };
  await judge(active);
  await judge(passive);

  // The monitoring machine has a token and the authority's certificate, but no profile.
  const files = { token: join(pair.home, 'token'), ca: join(pair.home, 'ca.crt') };
  await Promise.all([
    writeFile(files.token, `"${monitor.replace('Bearer ', '')}"\r\n`),
    writeFile(files.ca, authority.certificate),
  ]);
  const watched = (addresses: string, ...more: string[]): [number | null, string] => {
    const words = ['status', '--nagios', '--servers', addresses, '--token-file', files.token, ...more];
    const environment = { PATH: process.env['PATH'], LOCKSTEP_HOME: join(pair.home, 'nowhere') };
    const { status, stdout } = spawnSync(process.execPath, ['dist/cli/main.js', ...words], {
      env: environment,
      encoding: 'utf8',
    });
    return [status, stdout];
  };
  const addresses = [passive, active].map((name) => `127.0.0.1:${at(name)}`).join(', ');
  expect(watched(addresses, '--ca-file', files.ca)).toEqual([
    0,
    expect.stringMatching(/^LOCKSTEP OK - PROTECTED/),
  ]);
  // A problem on that machine is no failure of the pair.
  expect(watched(addresses)).toEqual([
    3,
    expect.stringMatching(/^LOCKSTEP UNKNOWN - the certificate of .*ca\.crt/),
  ]);
  expect(watched(addresses, '--ca-file', files.token)).toEqual([
    3,
    expect.stringMatching(/^LOCKSTEP UNKNOWN - .*there is no certificate in/),
  ]);

  pair.server(active).kill('SIGKILL');
  await pair.waitForState(passive, 'STANDALONE');
  await judge(passive);
  const { output } = await pair.run('log --on', passive, ['--orders']);
  expect(output).toMatch(/got the command reload from ann \(a test\); done/);

  const removed = await pair.run('operator remove --on', passive, ['ann']);
  expect(removed.code, removed.output).toBe(0);
  expect(await asked(at(passive), ann)).toBe(401);
  expect((await pair.run('operator list --on', passive)).output).toMatch(
    /^grafana {2}look {2}\(token until [-\d]+\)$/,
  );
});
