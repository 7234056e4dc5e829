/**
 * Alerts with real servers, a real mail server, a program and an HTTP server. Source: docs/operate/alerts.md.
 *
 * @module-tag integration
 */
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { createServer as createWebServer } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import { mailServer, type MailServer } from '../support/servers/mail-server.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair } from '../support/processes/traffic.ts';

/** Without DOWN, which is true if a busy machine needs a second for a start or a takeover. */
const TRIGGER = '{ on: verdict, when: { word: [AT RISK, ALONE] }, email: { to: ops@example.org } }';
const settings = (mail: MailServer, trigger = TRIGGER): string[] => [
  'mail.host=127.0.0.1',
  `mail.port=${mail.port}`,
  'mail.tls=none',
  'mail.from=lockstep@example.org',
  `triggers={ unprotected: ${trigger} }`,
];
const came = (pair: PairUnderTest, list: readonly unknown[], count: number): Promise<true> =>
  pair.until(`${count} e-mails`, async () => (list.length >= count ? true : null));

test(
  'one e-mail comes when the pair is not protected, and one when it is again',
  { tags: ['long'] },
  async () => {
    const mail = await mailServer();
    const pair = await freshPair(settings(mail));
    const { active, passive } = await pair.startBoth();
    pair.server(passive).kill('SIGKILL');
    await came(pair, mail.mails, 1);
    pair.start(passive);
    await came(pair, mail.mails, 2);
    expect(mail.mails.map(({ subject }) => subject?.replace(/\d\d:\d\d/, 'then'))).toEqual([
      'haprofile1: ALONE since then',
      'haprofile1: over: PROTECTED since then',
    ]);
    expect(mail.mails[0]?.text).toMatch(
      new RegExp(`^ALONE since ..:..: the ${passive} is not responding\\. .* This is not urgent\\.`),
    );
    expect(mail.mails[0]).toMatchObject({
      from: { text: 'lockstep@example.org' },
      to: { text: 'ops@example.org' },
    });
    expect(mail.mails[0]?.headers.get('auto-submitted')).toBe('auto-generated');
    expect((await pair.run('log --on', active)).output).not.toContain('could not send an alert');
  },
);

test(
  'the e-mail that the mail server did not take comes from the other server when the first one dies, once, with the same id',
  { tags: ['long'] },
  async () => {
    const mail = await mailServer();
    mail.refuse(true);
    // On a busy machine, no server is active for so long at the start that this would be reported first.
    const pair = await freshPair(settings(mail, '{ when: { word: ALONE }, email: { to: ops@example.org } }'));
    const { active, passive } = await pair.startBoth();
    pair.server(passive).kill('SIGKILL');
    await came(pair, mail.refused, 1);
    pair.start(passive);
    await pair.waitUntilProtected();
    pair.server(active).kill('SIGKILL');
    mail.refuse(false);
    await came(pair, mail.mails, 1);
    expect(mail.mails[0]?.messageId).toBe(mail.refused[0]);
    expect(mail.mails[0]?.text).toContain(`the ${passive} is not responding`);
    // The next one reports the end, without another report of the same in between.
    pair.start(active);
    await came(pair, mail.mails, 2);
    expect(mail.mails[1]?.subject).toMatch(/over: PROTECTED/);
    expect((await pair.run('log --on', active)).output).toContain(
      'could not send an alert of trigger unprotected by email',
    );
  },
);

test(
  'nobody is told that neither serves when the active is stopped, though that takes its time, and started again',
  { tags: ['long'] },
  async () => {
    const mail = await mailServer();
    const pair = await freshPair(settings(mail, '{ when: { word: DOWN }, email: { to: ops@example.org } }'));
    // The process exists during this time.
    const seconds = join(pair.home, 'seconds');
    await writeFile(seconds, '13');
    for (const own of Object.values(pair.serverSettings))
      own.push(
        `services={ archive: { up: [/bin/true], down: [/bin/sh, -c, "sleep $(cat ${seconds})"], stopTimeout: 60000 } }`,
      );
    const { active, passive } = await pair.startBoth();
    await pair.until('the service', async () =>
      (await pair.run('service holds archive --on', active)).code === 0 ? true : null,
    );
    const began = Date.now();
    expect((await pair.run('stop --on', active)).code).toBe(0);
    expect(Date.now() - began).toBeGreaterThan(12_000);
    await pair.waitForState(passive, 'STANDALONE');
    pair.start(active);
    await pair.waitUntilProtected();
    expect(mail.mails).toEqual([]);
    // The pair may have been down while its servers started.
    const [, sinceStop] = (await pair.run('log --on', active)).output.split('got the command stop');
    expect(sinceStop).toContain('ALONE, previously');
    expect(sinceStop).not.toContain('DOWN, previously');
    await writeFile(seconds, '0');
  },
);

test('a server that dies is told of by the one that takes over', async () => {
  const mail = await mailServer();
  const pair = await freshPair(settings(mail));
  const { active } = await pair.startBoth();
  pair.server(active).kill('SIGKILL');
  await came(pair, mail.mails, 1);
  expect(mail.mails[0]?.text).toContain(`the ${active} is not responding`);
});

test('lockstep trigger test sends by every way: to a program without a shell, by HTTP, as a message', async () => {
  const mail = await mailServer();
  const calls: { headers: NodeJS.Dict<string | string[]>; body: string }[] = [];
  const web = createWebServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      calls.push({ headers: request.headers, body: Buffer.concat(chunks).toString() });
      response.end();
    });
  });
  await new Promise<void>((settle) => web.listen(0, '127.0.0.1', settle));
  onTestFinished(() => new Promise((settle) => web.close(() => settle())));
  const { port } = web.address() as AddressInfo;
  const pair = await freshPair();
  const program = join(pair.home, 'tell.sh');
  await writeFile(
    program,
    `#!/bin/sh\nprintf '%s|%s|' "$1" "$LOCKSTEP_SUMMARY" > "$0.said"\ncat >> "$0.said"\n`,
  );
  await chmod(program, 0o755);
  for (const server of ['primary', 'secondary'] as const)
    pair.serverSettings[server].push(
      ...settings(
        mail,
        `{ when: { word: DOWN }, email: { to: ops@example.org }, script: [${program}, "$(id); x"], webhook: { url: "http://127.0.0.1:${port}/hook" }, message: { topic: site/alarms } }`,
      ),
    );
  const { active, passive } = await pair.startBoth();
  const client = connect(pair, { clientId: 'operator' });
  onTestFinished(() => void client.end(true));
  await connected(client);
  const message = new Promise<string>((settle) =>
    client.once('message', (_, payload) => settle(payload.toString())),
  );
  await client.subscribeAsync('site/#', { qos: 1 });

  expect(await pair.run('trigger test unprotected --on', active)).toEqual({
    code: 0,
    output: 'email: sent\nscript: sent\nwebhook: sent\nmessage: sent',
  });
  const words = /only a test: ALONE since \d\d:\d\d/;
  expect(await message).toMatch(words);
  expect(mail.mails[0]?.subject).toMatch(words);
  const [first, second, third = ''] = (await readFile(`${program}.said`, 'utf8')).split('|');
  expect([first, second]).toEqual(['$(id); x', expect.stringMatching(words)]);
  expect(JSON.parse(third)).toMatchObject({ event: 'verdict', trigger: 'unprotected', word: 'ALONE' });
  expect(calls[0]?.headers['idempotency-key']).toMatch(/^test-/);
  expect(JSON.parse(calls[0]?.body ?? '')).toMatchObject({ text: expect.stringMatching(words) as string });

  // The active server publishes it for the other one.
  const next = new Promise<string>((settle) =>
    client.once('message', (_, payload) => settle(payload.toString())),
  );
  expect((await pair.run('trigger test unprotected --on', passive)).code).toBe(0);
  expect(await next).toMatch(words);
  expect((await pair.run('trigger test nothing --on', active)).code).toBe(5);
});

test('what is owed is seen by no client, whatever it subscribes to', async () => {
  // Nothing is listening there, so the message stays queued.
  const dead = createServer();
  await new Promise<void>((settle) => dead.listen(0, '127.0.0.1', settle));
  const { port } = dead.address() as AddressInfo;
  await new Promise((settle) => dead.close(settle));
  const pair = await freshPair([`triggers={ a: { webhook: { url: "http://127.0.0.1:${port}/" } } }`]);
  const { active } = await pair.startBoth();
  await pair.until('a message that waits', async () =>
    (await pair.run('log --on', active)).output.includes('could not send an alert of trigger a')
      ? true
      : null,
  );
  const client = connect(pair, { clientId: 'curious', protocolVersion: 5 });
  onTestFinished(() => void client.end(true));
  await connected(client);
  const seen: string[] = [];
  client.on('message', (topic) => seen.push(topic));
  for (const filter of ['#', '+/#', '$SYS/#', '$lockstep/#']) await client.subscribeAsync(filter, { qos: 1 });
  await client.publishAsync('the/last', 'one', { qos: 1 });
  await pair.until('the last message', async () => (seen.includes('the/last') ? true : null));
  expect(seen.filter((topic) => !topic.startsWith('$SYS/broker/') && topic !== 'the/last')).toEqual([]);
});

test(
  'the last release sends the e-mail that this one owes, with the same id',
  { tags: ['long'] },
  async ({ skip }) => {
    const main = (await releasedProgram(LAST_RELEASE)) ?? skip();
    const mail = await mailServer();
    mail.refuse(true);
    const pair = await freshPair(settings(mail));
    pair.hosts.secondary = { ...pair.hosts.secondary, main };
    await pair.startBoth();
    pair.server('secondary').kill('SIGKILL');
    await came(pair, mail.refused, 1);
    pair.start('secondary');
    await pair.waitUntilProtected();

    pair.server('primary').kill('SIGKILL');
    await pair.waitForState('secondary', 'STANDALONE');
    mail.refuse(false);
    await came(pair, mail.mails, 1);
    expect(mail.mails[0]?.messageId).toBe(mail.refused[0]);
  },
);
