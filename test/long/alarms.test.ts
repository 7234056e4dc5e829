/**
 * The messages to operators during long problems: a network cable with a loose contact, and a mail server
 * that refuses everything for minutes. Source: docs/operate/alerts.md.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import type { ParsedMail } from 'mailparser';
import type { ServerName } from '../../src/base/index.ts';
import { mailServer, type MailServer } from '../support/servers/mail-server.ts';
import { Backchannel } from '../support/machines/network.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';

const FLAPS = 20;
const HALF_MINUTE_MS = 30_000;
const TWO_MINUTES_MS = 120_000;
/**
 * Minimum time between two messages of one of the triggers: longer than the cable problem, even on a busy
 * machine.
 */
const CALM_MS = 180_000;
/** A condition becomes an event after a second. */
const SETTLED_MS = 1_500;
/** The mail server refuses messages for this long. */
const FIVE_MINUTES_MS = 300_000;
/** The longest pause between two attempts, as in docs/operate/alerts.md, with some tolerance. */
const NEXT_TRY_MS = 330_000;

const trigger = (to: string, more = ''): string =>
  `{ when: { word: [AT RISK, ALONE, DOWN] }, email: { to: ${to}@example.org }${more} }`;
const settings = (mail: MailServer, triggers: string): string[] => [
  'mail.host=127.0.0.1',
  `mail.port=${mail.port}`,
  'mail.tls=none',
  'mail.from=lockstep@example.org',
  `triggers={ ${triggers} }`,
  // A busy machine takes so long to start that an alert would report that no server is active.
  'timing.startupWait=700',
];
const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
/** `ALONE`, `over: PROTECTED (19 times since the last message)`: without the times of day. */
const gist = ({ text = '' }: ParsedMail): string => {
  const [, word = '', count = ''] =
    /^((?:over: )?[A-Z ]+) since .*?(?:\((\d+) times since|$)/m.exec(text) ?? [];
  return `${word} ${count}`.trim();
};
const sentTo = (mail: MailServer, name: string): string[] =>
  mail.mails.filter(({ to }) => JSON.stringify(to).includes(`${name}@`)).map(gist);

/** How often this server became active alone, according to its own log. */
const timesAlone = async (pair: PairUnderTest, server: ServerName): Promise<number> =>
  (await pair.run('log --since 1h --on', server)).output.match(
    new RegExp(`${server} +ALONE, previously`, 'g'),
  )?.length ?? 0;

test('a cable that flaps twenty times in two minutes makes one e-mail, one with the count, and one when it is over', async () => {
  const mail = await mailServer();
  const lively = trigger('lively', `, atMostEvery: ${CALM_MS}`);
  const pair = await freshPair([
    ...settings(mail, `calm: ${trigger('calm')}, lively: ${lively}`),
    'timing.pingInterval=100',
    'timing.peerTimeout=1000',
  ]);
  const cable = await Backchannel.between(pair);
  const { active } = await pair.startBoth();

  const begun = Date.now();
  for (let flap = 1; flap <= FLAPS; flap += 1) {
    cable.cut('primary', 'secondary');
    await pair.waitForState(active, 'STANDALONE');
    await pause(SETTLED_MS);
    // The last time, the cable stays out until the count has been reported.
    if (flap === FLAPS) break;
    cable.heal();
    await pair.waitForState(active, 'ACTIVE');
    await pause(SETTLED_MS);
    await pause(begun + (flap * TWO_MINUTES_MS) / FLAPS - Date.now());
  }
  await pair.until('the count', async () => (sentTo(mail, 'lively').length > 1 ? true : null), 2 * CALM_MS);
  const times = await timesAlone(pair, active);
  console.log(`${times} times in ${Math.round((Date.now() - begun) / 1_000)} s`);
  expect(sentTo(mail, 'calm')).toEqual(['ALONE']);
  expect(sentTo(mail, 'lively')).toEqual(['ALONE', `ALONE ${times - 1}`]);
  expect(times).toBe(FLAPS);

  cable.heal();
  await pair.until('the end', async () => (mail.mails.length > 4 ? true : null));
  expect(sentTo(mail, 'calm')).toEqual(['ALONE', `over: PROTECTED ${times - 1}`]);
  expect(sentTo(mail, 'lively')).toEqual(['ALONE', `ALONE ${times - 1}`, 'over: PROTECTED']);

  // When the next message is allowed, there is nothing left to report.
  await pause(CALM_MS);
  expect(mail.mails).toHaveLength(5);
  await cable.close();
});

test('a server that is cut off from the one that serves is silent, and tells that nobody serves when that one has died', async () => {
  const mail = await mailServer();
  const pair = await freshPair(settings(mail, `calm: ${trigger('calm')}`));
  const cable = await Backchannel.between(pair);
  const { active, passive } = await pair.startBoth();
  cable.cut('primary', 'secondary');
  await pair.until('an e-mail', async () => (mail.mails.length > 0 ? true : null));
  // If no server is active for ten seconds, each server reports this itself.
  await pause(HALF_MINUTE_MS);
  expect(sentTo(mail, 'calm')).toEqual(['ALONE']);
  expect((await pair.run('status --short --on', passive)).output).toMatch(/^ALONE /);

  pair.server(active).kill('SIGKILL');
  await pair.until('one more', async () => (mail.mails.length > 1 ? true : null), HALF_MINUTE_MS * 2);
  expect(sentTo(mail, 'calm')).toEqual(['ALONE', 'DOWN']);
  expect(mail.mails[1]?.text).toContain(`server: ${passive}`);
  await cable.close();
});

test('a mail server that says 451 for five minutes gets the e-mail from the other server when the first one has died; what comes twice has one Message-ID', async () => {
  const mail = await mailServer();
  mail.refuse(true);
  const pair = await freshPair(settings(mail, `calm: ${trigger('calm')}`));
  const { active, passive } = await pair.startBoth();
  const begun = Date.now();
  pair.server(passive).kill('SIGKILL');
  await pair.until('an attempt', async () => (mail.refused.length > 0 ? true : null));
  pair.start(passive);
  await pair.waitUntilProtected();
  await pause(FIVE_MINUTES_MS / 2);
  pair.server(active).kill('SIGKILL');
  await pair.waitForState(passive, 'STANDALONE');
  const tries = mail.refused.length;
  await pause(begun + FIVE_MINUTES_MS - Date.now());
  expect(mail.refused.length).toBeGreaterThan(tries);
  expect(mail.mails).toEqual([]);

  // The mail server has the e-mail, but the server that sent it dies before it gets the answer.
  pair.start(active);
  await pair.waitUntilProtected();
  mail.refuse(false);
  mail.beforeAnswer(() => pair.server(passive).kill('SIGKILL'));
  await pair.until('the e-mail', async () => (mail.mails.length > 0 ? true : null), NEXT_TRY_MS);
  console.log(`${mail.refused.length} attempts; taken after ${Math.round((Date.now() - begun) / 1_000)} s`);
  const id = mail.mails[0]?.messageId;
  expect(id).toBe(mail.refused[0]);
  expect(mail.mails[0]?.text).toContain(`the ${passive} is not responding`);
  await pair.until(
    'the same from the other server',
    async () => (mail.mails.filter(({ messageId }) => messageId === id).length > 1 ? true : null),
    NEXT_TRY_MS,
  );
  pair.start(passive);
  await pair.waitUntilProtected();
  await pair.until('the end', async () =>
    mail.mails.some((one) => gist(one).startsWith('over')) ? true : null,
  );
  const others = mail.mails.map(({ messageId }) => messageId).filter((one) => one !== id);
  expect(mail.mails.length - others.length).toBe(2);
  expect(new Set(others).size).toBe(others.length);
});
