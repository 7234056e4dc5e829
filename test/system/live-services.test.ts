/**
 * `lockstep apply` changes services, triggers and the mail server of a pair that started with none of them, with real
 * programs. Source: docs/features/services.md, docs/operate/alerts.md.
 *
 * @module-tag integration
 */
import { existsSync } from 'node:fs';
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { parseDocument } from 'yaml';
import type { ServerName } from '../../src/base/index.ts';
import { TestService } from '../support/processes/test-service.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { mailServer } from '../support/servers/mail-server.ts';

test('services and triggers are added, changed and removed while the pair runs, also during a failover', async () => {
  const [pair, mail] = [await freshPair(['registry.heartbeat=300']), await mailServer()];
  const profiles = join(pair.home, 'profiles');
  await cp(fileURLToPath(new URL('../../profiles/haprofile1', import.meta.url)), profiles, {
    recursive: true,
  });
  const start = (server: ServerName): void => void pair.start(server, ['--profile', profiles]);
  const apply = async (server: ServerName, sections: Record<string, unknown>): Promise<void> => {
    const file = join(profiles, server, 'peer.yaml');
    const profile = parseDocument(await readFile(file, 'utf8'));
    for (const [key, value] of Object.entries(sections)) profile.set(key, value);
    await writeFile(file, profile.toString({ aliasDuplicateObjects: false }));
    const { code, output } = await pair.run('apply', server, ['--profile', profiles, '--yes']);
    expect(code, output).toBe(0);
  };
  const until = (what: string, isSo: () => boolean | Promise<boolean>): Promise<true> =>
    pair.until(what, async () => ((await isSo()) ? true : null));
  const statesOn = async (server: ServerName): Promise<string> =>
    (await pair.status(server))?.services?.map(({ name, state }) => `${name} ${state}`).join(', ') ?? '';

  // Each start of `steady` or `page` adds a line. The programs run in PID namespaces, so a PID would prove nothing.
  const starts = join(pair.home, 'starts');
  const program = (word: string) => ({
    command: ['/bin/sh', '-c', `echo ${word} >> ${starts}; exec sleep 1000`],
  });
  const mounted = (server: string): string => join(pair.home, `mounted-${server}`);
  const disk = {
    up: ['/bin/sh', '-c', `touch ${mounted('$LOCKSTEP_SERVER')}`],
    down: ['/bin/sh', '-c', `rm ${mounted('$LOCKSTEP_SERVER')}`],
  };
  const diary = await TestService.open(pair);
  const report = { command: [diary.program, diary.file] };
  const steady = program('steady');
  const trigger = (to: string) => ({ on: 'service', when: { present: 'failed' }, email: { to } });

  start('primary');
  start('secondary');
  const { active, passive } = await pair.waitUntilProtected();
  expect(await pair.server(active).wardenPid()).toBe(null);

  mail.refuse(true);
  await apply(passive, {
    services: {
      steady,
      page: program('page-1'),
      broken: { command: ['/bin/false'], restartsMax: 0 },
      report,
      disk,
    },
    mail: { host: '127.0.0.1', port: mail.port, tls: 'none', from: 'lockstep@example.org' },
    triggers: { failed: trigger('ops@example.org') },
  });
  await until(
    'the services',
    async () => (await statesOn(active)) === 'steady runs, page runs, broken failed, report runs, disk runs',
  );
  await until('an attempt to send the alert', () => mail.refused.length > 0);
  const first = await diary.waitForStart(active);

  // A new order, a changed command, a changed `run` and two removals. The alert goes to a new address.
  await apply(active, {
    services: { page: program('page-2'), report: { ...report, run: 'one' }, steady },
    triggers: { failed: trigger('night@example.org') },
  });
  mail.refuse(false);
  await until('the change', async () =>
    /^page runs, report (runs|stands by), steady runs$/.test(await statesOn(active)),
  );
  await until(
    'the new programs',
    async () => (await diary.runs()).length > 1 && (await readFile(starts, 'utf8')).includes('page-2'),
  );
  expect((await readFile(starts, 'utf8')).trim().split('\n').sort()).toEqual(['page-1', 'page-2', 'steady']);
  expect(existsSync(mounted(active))).toBe(false);
  expect((await diary.runs()).find(({ token }) => token === first.token)?.words).toContain('end');

  // The active server is killed while it waits for a changed service to stop. That one takes a minute.
  const slow = { command: [...report.command, 'sleep 60'], stopTimeout: '2 min' };
  await apply(active, { services: { report: slow } });
  await until('the slow service', async () => (await statesOn(active)) === 'report runs');
  await until('the alert', () => mail.mails.length > 0);
  await apply(active, { services: { report }, triggers: {} });
  expect(await statesOn(active)).toBe('report ends');
  pair.server(active).kill('SIGKILL');
  await until('the failover', async () => (await statesOn(passive)) === 'report runs');
  const token = (await pair.status(passive))?.services?.[0]?.token;
  await until('its first line', async () =>
    (await diary.runs()).some((run) => run.token === token && run.server === passive),
  );

  // A restart on the same server keeps the token, so the runs are told apart by their lines.
  const lines = (await readFile(diary.file, 'utf8'))
    .trim()
    .split('\n')
    .map((line) => line.split(' '));
  const last = lines.findLastIndex(([word]) => word === 'begin');
  expect(lines.slice(last).filter(([, server]) => server === active)).toEqual([]);
  expect(lines.flatMap(([word]) => (word === 'begin' || word === 'end' ? [word] : [])).join(' ')).toMatch(
    /^begin end begin end begin (end )?begin$/,
  );
  expect(mail.mails[0]).toMatchObject({ messageId: mail.refused[0], to: { text: 'night@example.org' } });
  expect(mail.mails.filter(({ messageId }) => messageId === mail.refused[0])).toHaveLength(1);
});
