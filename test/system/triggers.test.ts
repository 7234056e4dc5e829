/**
 * Muting alerts, and events that the standby reports itself, with real servers and a real mail server.
 * Source: docs/operate/alerts.md.
 *
 * @module-tag integration
 */
import { expect, onTestFinished, test } from 'vitest';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import { mailServer, type MailServer } from '../support/servers/mail-server.ts';
import { freshPair } from '../support/processes/traffic.ts';

const settings = (mail: MailServer, trigger: string): string[] => [
  'mail.host=127.0.0.1',
  `mail.port=${mail.port}`,
  'mail.tls=none',
  'mail.from=lockstep@example.org',
  `triggers={ site: ${trigger} }`,
];

test(
  'a muted trigger tells nobody, also after a failover and a restart; what still holds when it is muted no longer is told then, once',
  { tags: ['long'] },
  async () => {
    const mail = await mailServer();
    const trigger = '{ when: { word: [AT RISK, ALONE, DOWN] }, email: { to: ops@example.org } }';
    const pair = await freshPair(settings(mail, trigger));
    const { active, passive } = await pair.startBoth();
    expect((await pair.run('trigger mute site 8 d --on', passive)).code).toBe(2);
    expect((await pair.run('trigger mute nothing 1h --on', passive)).code).toBe(5);
    const muted = await pair.run('trigger mute site 2 h --on', passive, ['--why', 'the share is serviced']);
    expect(muted).toMatchObject({ code: 0, output: expect.stringContaining('is muted until') as string });

    pair.server(active).kill('SIGKILL');
    await pair.waitForState(passive, 'STANDALONE');
    const alone = (): Promise<true> =>
      pair.until('the verdict', async () =>
        /ALONE, previously/.test((await pair.run('log --since 1m --on', passive)).output) ? true : null,
      );
    await alone();
    pair.server(passive).kill('SIGKILL');
    await pair.server(passive).ended;
    pair.start(passive);
    await pair.waitForState(passive, 'STANDALONE');
    await alone();
    const { output: list } = await pair.run('trigger list --on', passive);
    expect(list).toMatch(
      /^site: verdict with word AT RISK, ALONE or DOWN\n( {2}OPEN .*\n)? {2}email to ops@example\.org: nothing/,
    );
    expect(list).toMatch(/muted until \S+ \S+ by \S+: the share is\s+serviced/);
    for (const line of list.split('\n')) expect(line.length).toBeLessThanOrEqual(80);
    expect((await pair.run('log --orders --on', passive)).output).toMatch(
      /got the command trigger from \S+@\S+ \(mute site for 2 h: the share is serviced\); done/,
    );
    expect(mail.mails).toEqual([]);

    expect((await pair.run('trigger unmute site --on', passive)).output).toBe('site is no longer muted');
    await pair.until('an e-mail', async () => (mail.mails.length > 0 ? true : null));
    expect((await pair.run('trigger unmute site --on', passive)).output).toBe('site was not muted');
    pair.start(active);
    await pair.until('the end', async () => (mail.mails.length > 1 ? true : null));
    expect(mail.mails.map(({ subject }) => subject?.replace(/ since.*/, ''))).toEqual([
      'haprofile1: ALONE',
      'haprofile1: over: PROTECTED',
    ]);
    const { output } = await pair.run('trigger list --on', active, ['--json']);
    expect(JSON.parse(output)).toMatchObject({
      [passive]: {
        isServing: true,
        triggers: [{ ways: [{ owed: 0, latest: { is: 'sent' } }], muted: null }],
      },
      [active]: { isServing: false, triggers: [{ ways: [{ latest: { is: 'sent' } }] }] },
    });
  },
);

test('a service that fails on the server that stands by is told from there', async () => {
  const mail = await mailServer();
  const trigger = '{ on: service, when: { present: failed }, email: { to: ops@example.org } }';
  const pair = await freshPair([
    ...settings(mail, trigger),
    'services={ scan: { command: [/bin/false], run: one, restartsMax: 1 } }',
  ]);
  const { passive } = await pair.startBoth();
  await pair.until('an e-mail from the passive', async () =>
    mail.mails.some(({ subject }) => subject?.includes(`Service scan has failed on the ${passive}`))
      ? true
      : null,
  );
});

test(
  'a client that does not read is told by name, and the name is only ever text',
  { tags: ['long'] },
  async () => {
    const mail = await mailServer();
    const trigger = '{ on: queue, when: { waiting: { above: 5 } }, email: { to: ops@example.org } }';
    const pair = await freshPair(settings(mail, trigger));
    const { active } = await pair.startBoth();
    const clientId = 'scanner "7"; $(id) {{why}} Bcc: x@example.org';
    const scanner = connect(pair, { clientId, clean: false });
    onTestFinished(() => void scanner.end(true));
    await connected(scanner);
    await scanner.subscribeAsync('scans', { qos: 1 });
    await scanner.endAsync();
    const publisher = connect(pair, { clientId: 'publisher' });
    onTestFinished(() => void publisher.end(true));
    await connected(publisher);
    for (let n = 0; n < 8; n += 1) await publisher.publishAsync('scans', 'page', { qos: 1 });
    await pair.until('an e-mail', async () => (mail.mails.length > 0 ? true : null));
    expect(mail.mails[0]?.text).toContain(
      `has 8 messages (32 B) queued for client ${JSON.stringify(clientId)}`,
    );
    expect(mail.mails[0]?.to).toMatchObject({ text: 'ops@example.org' });
    expect((await pair.run('log --on', active)).output).toContain('which has been disconnected since');

    expect((await pair.run('switchover', active)).code).toBe(0);
    await pair.waitUntilProtected();
    scanner.reconnect();
    await pair.until('the end', async () => (mail.mails.length > 1 ? true : null));
    expect(mail.mails[1]?.subject).toContain('over: ');
    expect(mail.mails[1]?.text).toContain('has 0 messages (0 B) queued for client');
  },
);
