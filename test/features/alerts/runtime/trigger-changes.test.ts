/**
 * Triggers and the mail server change while the servers run: no alert is sent twice, and none is lost unreported.
 * Source: docs/operate/alerts.md.
 */
import { expect, test } from 'vitest';
import type { MailOptions, Trigger, Triggers } from '../../../../src/features/alerts/options.ts';
import type { SendResult } from '../../../../src/features/alerts/ports.ts';
import { MAIL, MINUTE, pairOfDesks, SENT, unprotected } from './alert-pair.ts';

const LATER: SendResult = { kind: 'failed', why: '451 later' };
const to = (...addresses: string[]): Trigger => ({
  ...unprotected,
  email: { ...unprotected.email, to: addresses },
});
const on = (...words: string[]): Trigger => ({ ...unprotected, when: { word: { anyOf: words } } });

/** A pair whose primary is active, and ALONE. `answer`: that of the mail server to the first alert. */
async function alone(answer: SendResult | Promise<SendResult> = SENT, trigger = unprotected) {
  const pair = pairOfDesks(trigger);
  pair.primary.desk.updateRole('serving');
  pair.answers(answer);
  await pair.secondary.becomes('ALONE', 3_000);
  await pair.primary.becomes('ALONE', 3_000);
  pair.answers(SENT);
  const apply = (triggers: Triggers, mail: MailOptions = MAIL): Promise<unknown> => {
    for (const { desk } of [pair.secondary, pair.primary]) desk.change({ triggers, mail });
    return pair.clock.run(100);
  };
  const lost = () =>
    pair.failures.flatMap(({ fields }) => ('way' in fields && fields.outcome === 'lost' ? [fields.why] : []));
  return { ...pair, first: pair.sent(), apply, lost };
}

test('a new trigger reports what applies now, from the active server only; the others repeat nothing', async () => {
  const { primary, apply, sent } = await alone();
  await apply({ unprotected, night: to('night@example.org') });
  await primary.becomes('PROTECTED', 60 * MINUTE);
  expect(sent().map((mail) => `${mail.to.join()} ${mail.subject}`)).toEqual([
    'night@example.org plant-a: ALONE',
    'ops@example.org plant-a: PROTECTED',
    'night@example.org plant-a: PROTECTED',
  ]);
});

test('a new trigger for events of one server works on the standby', async () => {
  const { secondary, apply, sent } = await alone();
  await secondary.sees({ type: 'service', fields: { service: 'scan', present: 'failed', why: '' } });
  await apply({ unprotected, services: { ...unprotected, on: 'service', when: {} } });
  expect(sent()).toMatchObject([{ id: expect.stringMatching(/^secondary-.*-services-begun$/) as string }]);
});

test('an unchanged trigger keeps its pending alert, its pause between attempts, and its mute', async () => {
  const { clock, primary, first, apply, sent, mute } = await alone(LATER);
  mute(60 * MINUTE);
  await apply({ other: on('DOWN'), unprotected: { ...unprotected } });
  expect(sent()).toEqual([]);
  await clock.run(MINUTE);
  expect(sent()).toEqual(first);
  await primary.becomes('PROTECTED', 30 * MINUTE);
  expect(sent()).toEqual([]);
});

test('a changed trigger sends its pending alert immediately and once, to the new recipients', async () => {
  const { clock, primary, secondary, first, apply, sent } = await alone(LATER);
  await apply({ unprotected: to('night@example.org') });
  expect(sent()).toEqual([{ ...first[0], to: ['night@example.org'] }]);
  primary.desk.updateRole('following');
  secondary.desk.updateRole('serving');
  await clock.run(60 * MINUTE);
  expect(sent()).toEqual([]);
});

test('a corrected address gets the pending e-mail, and an address that has it does not', async () => {
  const { apply, sent } = await alone(
    { ...LATER, left: ['b@exmaple.org'] },
    to('a@example.org', 'b@exmaple.org'),
  );
  await apply({ unprotected: to('a@example.org', 'b@example.org') });
  expect(sent()).toMatchObject([{ to: ['b@example.org'] }]);
});

test('a changed trigger remembers what it has reported, and when', async () => {
  const { clock, primary, apply, subjects } = await alone();
  await apply({ unprotected: on('ALONE', 'DOWN') });
  await primary.becomes('PROTECTED', MINUTE);
  await primary.becomes('ALONE', MINUTE);
  expect(subjects()).toEqual(['plant-a: PROTECTED']);
  await clock.run(10 * MINUTE);
  expect(subjects()).toEqual(['plant-a: ALONE']);
});

test('new conditions report what matches now, and forget what no longer does', async () => {
  const { primary, first, apply, subjects } = await alone(SENT, on('DOWN'));
  expect(first).toEqual([]);
  await apply({ unprotected: on('ALONE') });
  expect(subjects()).toEqual(['plant-a: ALONE']);
  await apply({ unprotected: on('DOWN') });
  await primary.becomes('PROTECTED', 60 * MINUTE);
  expect(subjects()).toEqual([]);
});

test.each<[string, Triggers]>([
  ['trigger', {}],
  ['delivery method', { unprotected: { ...to(), message: { topic: 'alerts', payload: '' } } }],
])(
  'the pending alert of a removed %s is given up and logged, and does not return with it',
  async (_, triggers) => {
    const { clock, primary, apply, sent, lost } = await alone(LATER);
    await apply(triggers);
    expect(lost()).toEqual(['it was removed from the profile']);
    await primary.becomes('PROTECTED', MINUTE);
    await apply({ unprotected });
    await clock.run(60 * MINUTE);
    expect(sent()).toEqual([]);
  },
);

test.each<[string, Triggers, SendResult, string[]]>([
  ['changed', { unprotected: to('night@example.org') }, SENT, []],
  ['removed', {}, SENT, []],
  ['removed', {}, LATER, ['451 later']],
])(
  'an alert in flight when its trigger is %s is not sent again, and logged if it fails',
  async (_, triggers, result, whys) => {
    let answer: (result: SendResult) => void = () => undefined;
    const { clock, apply, sent, lost } = await alone(new Promise((settle) => (answer = settle)));
    await apply(triggers);
    answer(result);
    await clock.run(60 * MINUTE);
    expect([sent(), lost()]).toEqual([[], whys]);
  },
);

test('a new mail server gets pending e-mails immediately, and a higher limit frees those that wait for it', async () => {
  const { primary, first, apply, sent, subjects, lost } = await alone(LATER);
  await apply({ unprotected }, { ...MAIL, host: 'relay', perHourMax: 1 });
  expect(sent()).toMatchObject([
    { id: first[0]?.id, text: expect.stringContaining('This is e-mail 1') as string },
  ]);
  await primary.becomes('PROTECTED', MINUTE);
  expect([sent(), lost()]).toEqual([[], []]);
  expect(primary.desk.list()[0]?.ways).toMatchObject([
    { owed: 1, latest: { why: expect.stringContaining('perHourMax') } },
  ]);
  await apply({ unprotected }, { ...MAIL, host: 'relay', perHourMax: 2 });
  expect(subjects()).toEqual(['plant-a: PROTECTED']);
});
