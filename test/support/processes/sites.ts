/** What an operator does to let a second site take over. Source: docs/operate/second-site.md. */
import { expect } from 'vitest';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { ARCHIVE_SETTING } from './archive-process.ts';
import type { PairUnderTest } from './pair.ts';

export const SECOND_SITE = [ARCHIVE_SETTING, 'archives.north.secondSite=true'];
export const SECOND_IS_OFF = ['--confirm', 'the second site is off'];
export const SECOND_SERVES = ['--confirm', 'the second site serves'];

export async function stopServer(pair: PairUnderTest, name: ServerName): Promise<void> {
  pair.server(name).kill('SIGKILL');
  await pair.server(name).ended;
}

/** For a site whose servers have run. */
export async function clearSite(pair: PairUnderTest): Promise<void> {
  await Promise.all(SERVERS.map((name) => stopServer(pair, name)));
  await Promise.all(
    SERVERS.map(async (name) =>
      expect(await pair.run('clear', name, ['--confirm', `clear ${name}`])).toMatchObject({ code: 0 }),
    ),
  );
}

export async function waitUntilRetired(pair: PairUnderTest, names: readonly ServerName[] = SERVERS) {
  for (const name of names)
    await pair.until(`the ${name} is retired`, async () => {
      const status = await pair.status(name);
      return status?.retired && status.state === 'WAITING' ? true : null;
    });
}

/** The bodies of a queue, as text. */
export async function bodiesIn(pair: PairUnderTest, queue: string): Promise<string[]> {
  const { code, output } = await pair.run(`queue export ${queue} --on`, 'primary');
  expect(code, output).toBe(0);
  return output
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line).body)
    .map((body) => (typeof body === 'string' ? body : Buffer.from(body.data, 'base64').toString()).trim());
}
