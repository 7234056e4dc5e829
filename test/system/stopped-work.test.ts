/**
 * Whatever stops the work of a client or a service is in the list of problems, and the manual's triggers send an e-mail
 * about it, although the mail server is down at first. Source: docs/operate/status.md, docs/operate/alerts.md.
 *
 * @module-tag integration
 */
import { expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { canMount } from '../support/machines/small-disks.ts';
import { ManualPage } from '../support/manual-page.ts';
import { FAULTS, PATIENTLY, type Fault } from '../support/processes/faults-at-work.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { mailServer } from '../support/servers/mail-server.ts';
import { parseCause } from '../../src/core/verdict/index.ts';

/** `more`: replaces keys of each trigger. */
function manualTriggers(more: object): string {
  const page = new ManualPage('operate/alerts.md');
  const blocks = [
    page.code('E-mail when the pair is not protected', 1),
    page.block('Choose what to report', 'problems:'),
  ];
  const triggers = blocks.flatMap((lines) => Object.entries<object>(parse(lines.join('\n')).triggers));
  return JSON.stringify(
    Object.fromEntries(triggers.map(([name, trigger]) => [name, { ...trigger, ...more }])),
  );
}

async function expectReported(faults: readonly Fault[], triggerKeys: object): Promise<void> {
  const [mail, pair] = [await mailServer(), await freshPair()];
  const set = (...settings: string[]): void => {
    for (const own of Object.values(pair.serverSettings)) own.push(...settings);
  };
  set(`mail={ host: 127.0.0.1, port: ${mail.port}, tls: none, from: pair@example.org, perHourMax: 20 }`);
  set(`triggers=${manualTriggers(triggerKeys)}`);
  const starts = [];
  for (const { prepare } of faults) starts.push(await prepare(pair, set));
  const roles = await pair.startBoth();
  mail.refuse(true);
  await Promise.all(starts.map((start) => start(roles)));
  await vi.waitFor(() => expect(mail.refused).not.toEqual([]), PATIENTLY);
  mail.refuse(false);

  await vi.waitFor(async () => {
    const { flow, problems } = await pair.client(roles.active).get('/problems');
    const listed = problems.flatMap(({ causes = [] }) => causes.map((key) => parseCause(key)?.cause));
    expect(listed).toEqual(expect.arrayContaining(faults.map(({ cause }) => cause)));
    if (faults.some(({ holdsMessages }) => holdsMessages)) expect(flow.word).toBe('STUCK');
  }, PATIENTLY);
  await vi.waitFor(() => {
    for (const { words } of faults) expect(mail.mails.map(({ text }) => text).join('\n')).toMatch(words);
  }, PATIENTLY);
}

/** These don't disturb each other, and need no mounts. */
const TOGETHER = Object.values(FAULTS).slice(0, 5);

test('five faults at once are listed and sent', { timeout: 400_000 }, () =>
  expectReported(TOGETHER, { for: 0, atMostEvery: 0 }),
);

test.runIf(canMount).for(Object.entries(FAULTS))(
  'with the unchanged triggers: %s',
  { tags: ['long'], timeout: 500_000 },
  ([, fault]) => expectReported([fault], {}),
);
