/**
 * A peer server gets its configuration from an enterprise pair. Source: docs/setup/several-pairs.md.
 *
 * @module-tag integration
 */
import { spawn } from 'node:child_process';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SECRET, ServerUnderTest, type PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';

const MAIN = new URL('../../dist/cli/main.js', import.meta.url).pathname;
const ENTERPRISE = ['--kind', 'enterprise'];
const peersOf = (pair: PairUnderTest, server: string): string =>
  join(pair.home, 'haprofile1', server, 'enterprise/peers/site');

/** The primary of a site, whose own file only contains its identity. */
async function peerServer(site: PairUnderTest, urls: readonly string[]): Promise<() => ServerUnderTest> {
  const folder = join(site.home, 'profile/primary');
  await mkdir(folder, { recursive: true });
  const [primaryUrl, ...backupUrls] = urls;
  await writeFile(
    join(folder, 'peer.yaml'),
    `server: primary
kind: peer
pair: { name: site, secret: ${SECRET} }
store: { path: site/store }
enterprise: { primaryUrl: "${primaryUrl}", backupUrls: ["${backupUrls.join('", "')}"], secret: of-both-sides }
`,
  );
  return () => {
    const words = [MAIN, 'serve', 'primary', '--profile', join(site.home, 'profile')];
    const child = spawn(process.execPath, words, { env: site.environment });
    const server = new ServerUnderTest('primary', child);
    onTestFinished(() => void child.kill('SIGKILL'));
    return server;
  };
}

test('it comes from the backup where the primary is off, then from the last copy; without one nothing starts', async () => {
  const pair = await freshPair(['enterprise.secret=of-both-sides', 'synchronisation.settleTime=200']);
  for (const name of ['primary', 'secondary'] as const) pair.start(name, ENTERPRISE);
  const { active, passive } = await pair.waitUntilProtected();
  const site = await freshPair();
  const start = await peerServer(
    site,
    [active, passive].map((name) => `http://127.0.0.1:${pair.ports[name].admin}`),
  );
  const early = start();
  expect(await early.ended).toBe(3);
  expect(early.lines.join('\n')).toMatch(
    /no enterprise server provided a configuration.*no configuration for this server.*LS_CLI_CONFIGURATION\]/,
  );

  // One file for both servers of the site, and one for the primary, which has priority.
  await mkdir(peersOf(pair, active), { recursive: true });
  const { mqtt, backchannel, admin } = site.ports.primary;
  const common = `lock: { file: share/lock.lck }
gateway: { host: 127.0.0.1, port: 9 }
peer: { host: 127.0.0.1, port: ${site.ports.secondary.backchannel} }
backchannel: { port: ${backchannel} }
listeners: { mqtt: { port: ${mqtt} } }
admin: { port: 1 }
`;
  await writeFile(join(peersOf(pair, active), 'primary.yaml'), `admin: { port: ${admin} }\n`);
  // A file with this name would be ignored.
  await writeFile(join(peersOf(pair, active), 'common.yml'), common);
  const refused = start();
  expect(await refused.ended).toBe(3);
  expect(refused.lines.join('\n')).toMatch(/site\/common\.yml must have the name common\.yaml/);
  await rename(join(peersOf(pair, active), 'common.yml'), join(peersOf(pair, active), 'common.yaml'));
  await pair.until('the configuration on the other enterprise server', () =>
    readFile(join(peersOf(pair, passive), 'common.yaml'), 'utf8').catch(() => null),
  );

  pair.server(active).kill('SIGKILL');
  const first = start();
  await first.line(new RegExp(`Using the configuration from http://127.0.0.1:${pair.ports[passive].admin}`));
  await site.until('the server at its own admin port', () => site.status('primary'));
  first.kill('SIGTERM');
  await first.ended;

  pair.server(passive).kill('SIGKILL');
  await pair.server(passive).ended;
  const second = start();
  await second.line(/No enterprise server provided a configuration, so this server uses the last one/);
  await site.until('the server once more', () => site.status('primary'));
});
