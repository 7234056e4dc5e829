/**
 * Messages to operators: each is sent once, even if the server that should send it fails, and not too often.
 * Source: docs/operate/alerts.md.
 */
import { expect, test } from 'vitest';
import type { EventPayload } from '../../../../src/core/events/index.ts';
import type { Trigger } from '../../../../src/features/alerts/options.ts';
import { MINUTE, pairOfDesks, SENT, unprotected } from './alert-pair.ts';

test('what goes wrong is told once, and once more when it is over', async () => {
  const { clock, primary, subjects } = pairOfDesks();
  primary.desk.updateRole('serving');
  await primary.becomes('PROTECTED', MINUTE);
  expect(subjects()).toEqual([]);
  await primary.becomes('ALONE', 60 * MINUTE);
  expect(subjects()).toEqual(['plant-a: ALONE']);
  await primary.becomes('PROTECTED', 60 * MINUTE);
  expect(subjects()).toEqual(['plant-a: PROTECTED']);
  await clock.run(24 * 60 * MINUTE);
  expect(subjects()).toEqual([]);
});

test('what did not last is not told', async () => {
  const { primary, subjects } = pairOfDesks({ ...unprotected, for: 30_000 });
  primary.desk.updateRole('serving');
  await primary.becomes('ALONE', 20_000);
  await primary.becomes('PROTECTED', 60 * MINUTE);
  expect(subjects()).toEqual([]);
  await primary.becomes('AT RISK', 20_000);
  await primary.becomes('ALONE', 9_000);
  expect(subjects()).toEqual([]);
  await primary.becomes('ALONE', 2_000);
  expect(subjects()).toEqual(['plant-a: ALONE']);
});

test('a cable that flaps twenty times in two minutes makes one e-mail, and one that counts when it is over', async () => {
  const { primary, sent } = pairOfDesks();
  primary.desk.updateRole('serving');
  for (let flap = 0; flap < 20; flap += 1) {
    await primary.becomes('ALONE', 3_000);
    await primary.becomes('PROTECTED', 3_000);
  }
  await primary.becomes('PROTECTED', 60 * MINUTE);
  expect(sent().map(({ text }) => text)).toEqual([
    expect.stringMatching(/^ALONE since /),
    expect.stringMatching(/^over: PROTECTED since .* \(19 times since the last message\)$/),
  ]);
});

test('calm does not hide that it has become worse', async () => {
  const { primary, subjects } = pairOfDesks();
  primary.desk.updateRole('serving');
  await primary.becomes('AT RISK');
  await primary.becomes('DOWN');
  await primary.becomes('ALONE', MINUTE);
  expect(subjects()).toEqual(['plant-a: AT RISK', 'plant-a: DOWN']);
  await primary.becomes('ALONE', 10 * MINUTE);
  expect(subjects()).toEqual(['plant-a: ALONE']);
});

test('the mail server says no for now, and the server that should tell dies: the other one tells it, with the same id', async () => {
  const { clock, primary, secondary, answers, sent, subjects, failures } = pairOfDesks();
  answers({ kind: 'failed', why: '451 later' });
  primary.desk.updateRole('serving');
  secondary.desk.updateRole('following');
  await primary.becomes('AT RISK', 5 * MINUTE);
  const tried = sent();
  // 5 s, 10 s, 20 s, 40 s, 80 s, 160 s.
  expect(tried).toHaveLength(6);
  expect(failures).toEqual([
    { type: 'trigger', fields: { trigger: 'unprotected', way: 'email', outcome: 'waits', why: '451 later' } },
  ]);

  primary.desk.close();
  answers(SENT);
  secondary.desk.updateRole('serving');
  await clock.run(MINUTE);
  const [mail, ...more] = sent();
  expect(more).toEqual([]);
  expect(mail?.id).toBe(tried[0]?.id);
  await secondary.becomes('AT RISK', MINUTE);
  expect(subjects()).toEqual([]);
});

test('what was told before a failover is not news after it, and that it is over still is', async () => {
  const { primary, secondary, subjects } = pairOfDesks();
  primary.desk.updateRole('serving');
  secondary.desk.updateRole('following');
  await secondary.becomes('AT RISK');
  await primary.becomes('AT RISK', MINUTE);
  expect(subjects()).toEqual(['plant-a: AT RISK']);
  primary.desk.updateRole('following');
  secondary.desk.updateRole('serving');
  await secondary.becomes('PROTECTED', MINUTE);
  expect(subjects()).toEqual(['plant-a: PROTECTED']);
});

test('where nobody serves, a server tells that itself, and that it is over when it serves', async () => {
  const { clock, primary, subjects } = pairOfDesks();
  await clock.run(MINUTE);
  primary.desk.updateRole('leaderless');
  await primary.becomes('DOWN', 5_000);
  expect(subjects()).toEqual([]);
  await clock.run(10_000);
  expect(subjects()).toEqual(['plant-a: DOWN']);
  await clock.run(60 * MINUTE);
  primary.desk.updateRole('serving');
  await primary.becomes('PROTECTED', MINUTE);
  expect(subjects()).toEqual(['plant-a: PROTECTED']);
});

test('for the moment of a takeover nobody is told that nobody serves', async () => {
  const { primary, subjects } = pairOfDesks({ ...unprotected, when: { word: { anyOf: ['DOWN'] } } });
  primary.desk.updateRole('following');
  primary.desk.updateRole('leaderless');
  await primary.becomes('DOWN', 3_000);
  primary.desk.updateRole('serving');
  await primary.becomes('ALONE', 60 * MINUTE);
  expect(subjects()).toEqual([]);
});

test('what a mail server refuses for good is given up, and said', async () => {
  const { primary, answers, sent, failures } = pairOfDesks();
  answers({ kind: 'refused', why: '550 no such user' });
  primary.desk.updateRole('serving');
  await primary.becomes('ALONE', 24 * 60 * MINUTE);
  expect(sent()).toHaveLength(1);
  expect(failures).toMatchObject([{ fields: { outcome: 'lost', why: '550 no such user' } }]);
});

test('an hour has so many e-mails and no more, the last one says so, and the rest follows in one', async () => {
  const { primary, sent } = pairOfDesks({ ...unprotected, atMostEvery: 0 }, 2);
  primary.desk.updateRole('serving');
  for (const _ of [1, 2, 3, 4]) await primary.becomes('ALONE');
  const texts = sent().map(({ text }) => text);
  expect(texts).toHaveLength(2);
  expect(texts[1]).toMatch(/mail\.perHourMax/);
  await primary.becomes('PROTECTED', 60 * MINUTE);
  expect(sent()).toMatchObject([
    { text: expect.stringMatching(/^over: PROTECTED.*\(one of 2; also ALONE\)/) },
  ]);
});

test('what somebody gave as a reason stays text: no further header, no further field', async () => {
  const { primary, sent } = pairOfDesks({
    ...unprotected,
    email: { ...unprotected.email, subject: '{{why}}', text: '{{summary}}' },
  });
  primary.desk.updateRole('serving');
  await primary.becomes('ALONE', 1_000, '";id #\r\nBcc: x@example.org {{todo}}');
  expect(sent()).toMatchObject([{ to: ['ops@example.org'], subject: '";id # Bcc: x@example.org {{todo}}' }]);
});

test('what a muted trigger would tell is not told; what still holds when that is over is told then, once', async () => {
  const { clock, primary, secondary, mute, subjects } = pairOfDesks();
  primary.desk.updateRole('serving');
  secondary.desk.updateRole('following');
  await primary.becomes('PROTECTED', MINUTE);
  mute(60 * MINUTE);
  await primary.becomes('DOWN', 10 * MINUTE);
  await primary.becomes('PROTECTED', 10 * MINUTE);
  await primary.becomes('ALONE', 39 * MINUTE);
  expect(subjects()).toEqual([]);
  await clock.run(2 * MINUTE);
  expect(subjects()).toEqual(['plant-a: ALONE']);
  await clock.run(24 * 60 * MINUTE);
  expect(subjects()).toEqual([]);
  await primary.becomes('PROTECTED', MINUTE);
  expect(subjects()).toEqual(['plant-a: PROTECTED']);
});

test('what came and went while a trigger was muted is told by nobody, also after a failover', async () => {
  const { clock, primary, secondary, mute, subjects } = pairOfDesks();
  primary.desk.updateRole('serving');
  secondary.desk.updateRole('following');
  mute(60 * MINUTE);
  await primary.becomes('ALONE', 5 * MINUTE);
  primary.desk.close();
  secondary.desk.updateRole('serving');
  await secondary.becomes('ALONE', 5 * MINUTE);
  await secondary.becomes('PROTECTED', 24 * 60 * MINUTE);
  expect(subjects()).toEqual([]);
  await secondary.becomes('ALONE');
  expect(subjects()).toEqual(['plant-a: ALONE']);
  await clock.run(MINUTE);
});

test('what was told before a trigger was muted is told once more where it still holds, also by the server that took over meanwhile', async () => {
  const { clock, primary, secondary, mute, subjects } = pairOfDesks();
  primary.desk.updateRole('serving');
  secondary.desk.updateRole('following');
  await primary.becomes('ALONE', MINUTE);
  expect(subjects()).toEqual(['plant-a: ALONE']);
  mute(10 * MINUTE);
  await clock.run(5 * MINUTE);
  primary.desk.close();
  await secondary.becomes('ALONE', 10 * MINUTE);
  // No server was active when it ended.
  secondary.desk.updateRole('serving');
  await clock.run(MINUTE);
  expect(subjects()).toEqual(['plant-a: ALONE']);
  await clock.run(24 * 60 * MINUTE);
  expect(subjects()).toEqual([]);
});

test('that it is over is told to whom it was told before, when the trigger is muted no longer', async () => {
  const { clock, primary, mute, subjects } = pairOfDesks();
  primary.desk.updateRole('serving');
  await primary.becomes('ALONE', MINUTE);
  mute(60 * MINUTE);
  await primary.becomes('PROTECTED', 20 * MINUTE);
  expect(subjects()).toEqual(['plant-a: ALONE']);
  mute(null);
  await clock.run(MINUTE);
  expect(subjects()).toEqual(['plant-a: PROTECTED']);
});

const failing: Trigger = {
  ...unprotected,
  on: 'service',
  when: { present: { anyOf: ['failed', 'stuck'] } },
  email: { ...unprotected.email, subject: '{{server}}: {{service}} {{present}}' },
};
const service = (present: string, name = 'scan'): EventPayload => ({
  type: 'service',
  fields: { service: name, present, why: '' },
});

test('a service that fails beside the server that serves is told by the server where it is, and its end too', async () => {
  const { primary, secondary, subjects } = pairOfDesks(failing);
  primary.desk.updateRole('serving');
  secondary.desk.updateRole('following');
  await secondary.sees(service('failed'), MINUTE);
  expect(subjects()).toEqual(['secondary: scan failed']);
  await secondary.sees(service('runs'), MINUTE);
  expect(subjects()).toEqual(['secondary: scan runs']);
});

test('a service that has failed is no news for any change of who serves, and its end is told', async () => {
  const { clock, primary, secondary, subjects } = pairOfDesks(failing);
  primary.desk.updateRole('serving');
  secondary.desk.updateRole('following');
  await primary.sees(service('failed'), MINUTE);
  expect(subjects()).toEqual(['primary: scan failed']);
  // A healthy service there does not mean that this one is healthy.
  await secondary.sees(service('runs', 'report'), MINUTE);
  for (const [next, former] of [
    [secondary, primary],
    [primary, secondary],
    [secondary, primary],
  ] as const) {
    former.desk.updateRole('following');
    next.desk.updateRole('serving');
    await clock.run(60 * MINUTE);
  }
  secondary.desk.updateRole('leaderless');
  primary.desk.updateRole('leaderless');
  await clock.run(60 * MINUTE);
  expect(subjects()).toEqual([]);
  await primary.sees(service('runs'), MINUTE);
  expect(subjects()).toEqual(['primary: scan runs']);
});

test('what the pair is worth is still told by the server that serves alone', async () => {
  const { primary, secondary, subjects } = pairOfDesks();
  primary.desk.updateRole('serving');
  secondary.desk.updateRole('following');
  await secondary.becomes('AT RISK', 60 * MINUTE);
  expect(subjects()).toEqual([]);
  await primary.becomes('AT RISK', MINUTE);
  expect(subjects()).toEqual(['plant-a: AT RISK']);
});

test('a list says whom a trigger tells, what has arrived and what waits, and nothing secret', async () => {
  const { primary, secondary, answers, mute } = pairOfDesks({
    ...unprotected,
    for: 90_000,
    script: ['/etc/lockstep/sms.sh', 'a secret'],
    webhook: { url: 'https://ann:secret@chat.example.org/hooks/secret', caFile: '', body: 'event', text: '' },
  });
  primary.desk.updateRole('serving');
  secondary.desk.updateRole('following');
  answers({ kind: 'failed', why: '451 later' });
  await primary.becomes('ALONE', 2 * MINUTE);
  mute(MINUTE);
  for (const { desk } of [primary, secondary]) {
    const [row, ...more] = desk.list();
    expect(more).toEqual([]);
    expect(JSON.stringify(row)).not.toContain('secret"');
    expect(row).toMatchObject({
      name: 'unprotected',
      when: 'verdict with word AT RISK, ALONE or DOWN, for 90 s',
      ways: [
        {
          way: 'email',
          to: 'ops@example.org',
          owed: 1,
          latest: { is: 'waits', why: '451 later', sentAt: null },
        },
        { way: 'script', to: '/etc/lockstep/sms.sh' },
        { way: 'webhook', to: 'chat.example.org' },
      ],
      muted: { by: 'ann', why: 'the share is serviced' },
    });
  }
});

test('a server that has just started waits until it can know whether the other one serves', async () => {
  const { clock, primary, subjects } = pairOfDesks();
  primary.desk.updateRole('leaderless');
  await primary.becomes('DOWN', 15_000);
  expect(subjects()).toEqual([]);
  // According to the share.
  primary.desk.updateRole('following');
  await primary.becomes('ALONE', MINUTE);
  expect(subjects()).toEqual([]);
  primary.desk.updateRole('leaderless');
  await primary.becomes('DOWN', 15_000);
  expect(subjects()).toEqual(['plant-a: DOWN']);
  await clock.run(MINUTE);
});

test('an alarm that waited has the reason that holds by then', async () => {
  const { clock, primary, sent } = pairOfDesks({
    ...unprotected,
    for: MINUTE,
    email: { ...unprotected.email, text: '{{why}}' },
  });
  primary.desk.updateRole('serving');
  await primary.becomes('DOWN', 10_000, 'the share does not answer');
  primary.explains('this store lacks messages');
  await clock.run(2 * MINUTE);
  expect(sent().map(({ text }) => text)).toEqual(['this store lacks messages']);
});

test('a recipient who was told to come later gets the mail then, and the others get it once', async () => {
  const { clock, primary, answers, sent } = pairOfDesks({
    ...unprotected,
    email: { ...unprotected.email, to: ['a@example.org', 'b@example.org'] },
  });
  primary.desk.updateRole('serving');
  answers({ kind: 'failed', why: '450', left: ['b@example.org'] });
  await primary.becomes('ALONE', 2_000);
  expect(primary.desk.unsent()).toMatchObject([{ why: '450' }]);
  answers({ kind: 'sent' });
  await clock.run(10 * MINUTE);
  expect(primary.desk.unsent()).toEqual([]);
  expect(sent().map(({ to }) => to)).toEqual([['a@example.org', 'b@example.org'], ['b@example.org']]);
});

test('a long subject is cut to 80 characters, at the end of a word', async () => {
  const { primary, subjects } = pairOfDesks({
    ...unprotected,
    email: { ...unprotected.email, subject: '{{word}} '.repeat(20) },
  });
  primary.desk.updateRole('serving');
  await primary.becomes('ALONE', 60 * MINUTE);
  expect(subjects()).toEqual([`${'ALONE '.repeat(11)}ALONE...`]);
});

test('a critical problem does not wait behind five warnings', async () => {
  const email = { ...unprotected.email, subject: '{{subject}}' };
  const { clock, primary, subjects } = pairOfDesks({
    ...unprotected,
    on: 'problem',
    when: {},
    for: 0,
    email,
  });
  primary.desk.updateRole('serving');
  const raise = (subject: string, area: 'queue' | 'certificate', severity: 'warning' | 'critical') =>
    primary.sees({
      type: 'problem',
      fields: { subject, area, severity, cause: 'x', name: '', why: 'x', todo: '' },
    });
  for (const subject of 'abcdef') await raise(subject, 'queue', 'warning');
  for (const subject of 'gh') await raise(subject, 'certificate', 'critical');
  expect(subjects().join('')).toBe('abcdeg');
  await clock.run(MINUTE);
  expect(subjects()).toEqual([expect.stringMatching(/^h/)]);
});

test('after a takeover, a problem that is not found again is over, and one that is found late is not repeated', async () => {
  const email = { ...unprotected.email, subject: '{{headline}}' };
  const { clock, primary, secondary, subjects } = pairOfDesks({
    ...unprotected,
    on: 'problem',
    when: {},
    email,
  });
  const problem = (subject: string): EventPayload => ({
    type: 'problem',
    fields: {
      subject,
      area: 'queue',
      cause: 'deadLetters',
      severity: 'warning',
      name: '',
      why: 'x',
      todo: '',
    },
  });
  primary.desk.updateRole('serving');
  for (const subject of 'ab') await primary.sees(problem(subject), 20 * MINUTE);
  expect(subjects()).toEqual(['a: x', 'b: x']);
  primary.desk.close();
  secondary.desk.updateRole('serving');
  await clock.run(MINUTE);
  await secondary.sees(problem('b'), 20 * MINUTE);
  expect(subjects()).toEqual(['over: a']);
});

test('a problem that has become critical during a takeover gets a new alert, unlike one that was critical before', async () => {
  const email = { ...unprotected.email, subject: '{{headline}}' };
  const { primary, secondary, subjects } = pairOfDesks({ ...unprotected, on: 'problem', when: {}, email });
  const problem = (subject: string, severity: string): EventPayload => ({
    type: 'problem',
    fields: {
      subject,
      area: 'queue',
      cause: severity === 'critical' ? 'full' : 'slow',
      severity,
      name: '',
      why: severity,
      todo: '',
    },
  });
  primary.desk.updateRole('serving');
  for (const subject of 'abc')
    await primary.sees(problem(subject, subject === 'c' ? 'critical' : 'warning'), 120 * MINUTE);
  expect(subjects()).toEqual(['a: warning', 'b: warning', 'c: critical']);
  primary.desk.close();
  await secondary.sees(problem('a', 'critical'), 1);
  secondary.desk.updateRole('serving');
  await secondary.sees(problem('c', 'critical'), MINUTE);
  await secondary.sees(problem('b', 'critical'), 20 * MINUTE);
  expect(subjects()).toEqual(['a: critical', 'b: critical']);
});

test('the reason for an unsent alert follows the mail server, but not the IDs in its answers', async () => {
  const { primary, answers, failures } = pairOfDesks();
  primary.desk.updateRole('serving');
  for (const why of ['451 later, id 1a7', '451 later, id 2b9', '452 mailbox full']) {
    answers({ kind: 'failed', why });
    await primary.becomes('ALONE', 20 * MINUTE);
  }
  expect(failures).toMatchObject(
    ['451 later, id 1a7', '452 mailbox full'].map((why) => ({ fields: { why } })),
  );
});

test('an alert that is refused for good counts as unsent for an hour', async () => {
  const { clock, primary, answers } = pairOfDesks();
  primary.desk.updateRole('serving');
  answers({ kind: 'refused', why: '550' });
  await primary.becomes('ALONE', 59 * MINUTE);
  expect(primary.desk.unsent()).toEqual([{ trigger: 'unprotected', why: '550' }]);
  await clock.run(2 * MINUTE);
  expect(primary.desk.unsent()).toEqual([]);
});

const problems: Trigger = {
  ...unprotected,
  on: 'problem',
  when: {},
  email: { ...unprotected.email, subject: '{{headline}}', text: '{{summary}}' },
};
const problemOf = (subject: string, cause: string, area = 'queue'): EventPayload => ({
  type: 'problem',
  fields: { subject, area, cause, severity: 'warning', name: '', why: cause, todo: '' },
});

test('a new cause on an old subject must last, is then sent without a pause, and so is its end', async () => {
  const { primary, sent, subjects } = pairOfDesks({ ...problems, for: MINUTE });
  primary.desk.updateRole('serving');
  await primary.sees(problemOf('a', 'deadLetters'), 2 * MINUTE);
  await primary.sees(problemOf('a', 'slow, deadLetters'), 30_000);
  await primary.sees(problemOf('a', 'deadLetters'), 2 * MINUTE);
  expect(subjects()).toEqual(['a: deadLetters']);
  // Neither cause lasts, but the queue is stuck all the time.
  for (const cause of ['slow', 'failing'])
    await primary.sees(problemOf('a', `${cause}, deadLetters`), 40_000);
  expect(subjects()).toEqual(['a: failing, deadLetters']);
  await primary.sees(problemOf('a', 'deadLetters'), 2 * MINUTE);
  expect(sent()).toMatchObject([
    {
      subject: 'partly over: a: deadLetters',
      text: expect.stringContaining('no longer: messages keep failing'),
    },
  ]);
});

test('a trigger for one cause ignores the others of the subject', async () => {
  const { primary, subjects } = pairOfDesks({ ...problems, when: { cause: { anyOf: ['deadLetters'] } } });
  primary.desk.updateRole('serving');
  for (const cause of ['slow', 'slow, deadLetters', 'failing, deadLetters', 'failing'])
    await primary.sees(problemOf('a', cause), 20 * MINUTE);
  expect(subjects()).toEqual(['a: slow, deadLetters', 'over: a']);
});

test('queues that use up the limit for e-mails leave some for the pair', async () => {
  const { primary, subjects } = pairOfDesks({ ...problems, atMostEvery: 0 }, 5);
  primary.desk.updateRole('serving');
  for (const subject of 'abcdefg') await primary.sees(problemOf(subject, 'slow'));
  await primary.sees(problemOf('The pair', 'alone', 'pair'));
  expect(subjects().slice(3)).toEqual(['d: slow', 'The pair (and 3 more): alone']);
});

test('a recipient whose mailbox is full holds up no other, and gets everything later in order', async () => {
  const email = { ...problems.email, to: ['a@example.org', 'b@example.org'] };
  const { clock, primary, answers, sent } = pairOfDesks({ ...problems, email });
  primary.desk.updateRole('serving');
  answers({ kind: 'failed', why: '452', left: ['b@example.org'], isPartial: true });
  await primary.sees(problemOf('x', 'slow'));
  answers(SENT);
  await primary.sees(problemOf('y', 'slow'));
  await clock.run(MINUTE);
  expect(sent().map(({ to, subject }) => `${subject[0]} ${to.map((one) => one[0]).join('')}`)).toEqual([
    'x ab',
    'y a',
    'x b',
    'y b',
  ]);
});

test('the server that has reported DOWN reports its end, even if the other one has nothing to report', async () => {
  const { clock, primary, answers, subjects } = pairOfDesks({ ...unprotected, for: 30_000 });
  await clock.run(MINUTE);
  answers({ kind: 'failed', why: '451' });
  primary.desk.updateRole('leaderless');
  await primary.becomes('DOWN', MINUTE);
  primary.desk.updateRole('following');
  await primary.becomes('ALONE', 3_000);
  await primary.becomes('PROTECTED', MINUTE);
  answers(SENT);
  subjects();
  await clock.run(10 * MINUTE);
  expect(subjects()).toEqual(['plant-a: DOWN', 'plant-a: PROTECTED']);
});
