/**
 * Triggers in a profile: what is accepted. Triggers that could never send anything are refused with their
 * line. Source: docs/operate/alerts.md.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { required } from '../../src/base/index.ts';
import { AlertPolicy } from '../../src/features/alerts/core/alert-policy.ts';
import { validateProfile, loadProfile, InvalidProfileError, type Profile } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const HEAD = `server: primary
pair: { name: test, secret: not-for-anybody-else }
peer: { host: 127.0.0.1 }
lock: { file: share/lock.lck }
gateway: { host: 127.0.0.1 }
store: { path: store }
mail: { host: mail.example.org, from: lockstep@example.org, passwordFile: secrets/mail }
triggers:
`;

async function load(triggers: string, head = HEAD, purpose: 'look' | 'run' = 'look'): Promise<Profile> {
  const home = await scratchDirectory('triggers');
  const file = join(home, 'peer.yaml');
  await writeFile(file, head + triggers);
  return loadProfile({ file, server: 'primary', home, sets: [], purpose });
}

async function faults(triggers: string, head = HEAD, purpose: 'look' | 'run' = 'look'): Promise<string[]> {
  const error: unknown = await load(triggers, head, purpose).then(
    () => null,
    (reason: unknown) => reason,
  );
  if (!(error instanceof InvalidProfileError)) throw new Error(`not refused: ${String(error)}`);
  return error.issues.map(({ where, text }) => `${where.replace(/^.*peer\.yaml:/, '')} ${text}`);
}

test.each(['amqpWaits', 'notDeclared', 'oldSettings', 'forwardNotDeclared', 'forwardOldSettings'])(
  'a trigger may name the cause %s, which only the last release reports',
  async (cause) => {
    const { triggers } = await load(
      `  a: { on: problem, when: { cause: ${cause} }, email: { to: a@example.org } }\n`,
    );
    expect(Object.keys(triggers)).toEqual(['a']);
  },
);

test('a trigger has what was given, and its defaults for the rest', async () => {
  const { triggers, mail } = await load(`  unprotected:
    when: { word: [ALONE, DOWN] }
    for: 30 s
    email: { to: ops@example.org }
  full:
    on: need
    when: { need: room, why: { matches: "*disk*" } }
    script: [/opt/site/tell.sh, 5]
`);
  expect(triggers['unprotected']).toMatchObject({
    on: 'verdict',
    when: { word: { anyOf: ['ALONE', 'DOWN'] } },
    for: 30_000,
    atMostEvery: 600_000,
    whenOver: true,
    email: { to: ['ops@example.org'], subject: '{{pair}}: {{headline}}' },
    script: [],
    webhook: { url: '' },
  });
  expect(triggers['full']).toMatchObject({
    when: { need: { anyOf: ['room'] }, why: { matches: '*disk*' } },
    script: ['/opt/site/tell.sh', '5'],
  });
  expect(mail.passwordFile).toMatch(/^\/.*\/secrets\/mail$/);
});

test('a profile without triggers has none', async () => {
  expect((await load('')).triggers).toEqual({});
});

test.each([
  [
    'nobody is told',
    'a: { on: verdict }',
    /^9:6 triggers\.a: .*expected at least one of email\.to, script, webhook\.url and message\.topic/,
  ],
  [
    'an unknown event',
    'a: { on: fire, script: /x }',
    /^9:12 triggers\.a\.on: found "fire", expected one of verdict, /,
  ],
  [
    'an unknown key',
    'a: { script: /x, atMostEvry: 5 }',
    /^9:20 triggers\.a\.atMostEvry: unknown key; did you mean triggers\.a\.atMostEvery/,
  ],
  [
    'an unknown field',
    'a: { when: { wrd: x }, script: /x }',
    /^9:21 triggers\.a\.when\.wrd: found "x", expected a field of the event verdict: word, former/,
  ],
  [
    'no condition',
    'a: { when: { word: { over: 5 } }, script: /x }',
    /^9:22 triggers\.a\.when\.word: .*above, below or matches/,
  ],
  ['a number of a text', 'a: { when: { word: { above: 5 } }, script: /x }', /word is not a number/],
  [
    'a field that there is not',
    'a: { webhook: { url: "http://x/", text: "{{bcc}}" } }',
    /found "\{\{bcc\}\}", expected one of the fields/,
  ],
  [
    'two recipients in one',
    'a: { email: { to: "a@b.org, c@d.org" } }',
    /triggers\.a\.email\.to: found "a@b\.org, c@d\.org"/,
  ],
  [
    'a header in a recipient',
    'a: { email: { to: "a@b.org\\r\\nBcc: c@d.org" } }',
    /triggers\.a\.email\.to: found/,
  ],
  [
    'a field in an address',
    'a: { webhook: { url: "http://{{why}}/" } }',
    /webhook\.url: .*contains no event fields/,
  ],
  ['a topic with wildcards', 'a: { message: { topic: "a/#" } }', /message\.topic: .*no wildcards/],
  ['a topic of the server', 'a: { message: { topic: $SYS/a } }', /does not start with \$/],
  ['a program without its path', 'a: { script: tell.sh }', /triggers\.a\.script: .*the full path/],
  [
    'a time for what is over at once',
    'a: { on: order, for: 5, script: /x }',
    /triggers\.a\.for: .*0, because the event order does not last/,
  ],
  [
    'a name that is none',
    '"a b": { script: /x }',
    /triggers\.a b: found that name, expected up to 64 letters/,
  ],
])('%s is refused with its place', async (_, trigger, wanted) => {
  expect((await faults(`  ${trigger}\n`)).join('\n')).toMatch(wanted);
});

test('e-mails without a mail server are refused', async () => {
  const found = await faults('  a: { email: { to: ops@example.org } }\n', HEAD.replace(/mail: .*\n/, ''));
  expect(found.join('\n')).toMatch(/mail\.host: .*a mail server/);
  expect(found.join('\n')).toMatch(/mail\.from: /);
});

test('a program that is not there keeps a server from starting, and nobody from asking', async () => {
  const trigger = '  a: { script: [/no/such/program, 5] }\n';
  expect((await faults(trigger, HEAD, 'run')).join('\n')).toMatch(
    /^9:\d+ triggers\.a\.script: found "\/no\/such\/program", expected an existing program/m,
  );
  expect((await load(trigger)).triggers['a']?.script).toEqual(['/no/such/program', '5']);
  expect((await faults('  a: { script: /bin/sh }\n', HEAD, 'run')).join('\n')).not.toContain('triggers.a');
});

test.each([
  '{ url: "htps://ann:the-secret@chat.example.org/hooks/the-secret" }',
  '{ url: "chat.example.org/the-secret" }',
  '{ url: "https:/chat.example.org/the-secret?x=the-secret" }',
  '{ url: "the-secret" }',
  '"https://chat.example.org/hooks/the-secret"',
  '["https://chat.example.org/hooks/the-secret"]',
  '{ uri: "https://chat.example.org/hooks/the-secret" }',
  '"https://ann:the-secret@chat"',
])('the secret of a mistyped webhook, %s, is not printed', async (webhook) => {
  const found = (await faults(`  a: { webhook: ${webhook} }\n`)).join('\n');
  expect(found).toMatch(/triggers\.a\.webhook/);
  expect(found).not.toContain('the-secret');
});

test('spaces around an address are not meant', async () => {
  const url = 'https://chat.example.org/hook';
  for (const written of [`"${url} "`, `" ${url}"`, `>\n        ${url}\n`]) {
    const { triggers } = await load(`  a:\n    webhook:\n      url: ${written}\n`);
    expect(triggers['a']?.webhook.url).toBe(url);
  }
  const { mail } = await load('', HEAD.replace('mail.example.org', '"mail.example.org "'));
  expect(mail.host).toBe('mail.example.org');
});

test('letter case does not matter, and words reach a program as they were typed', async () => {
  const { triggers } =
    await load(`  a: { when: { word: alone }, script: [/x, +491701234567, 01701234567, 3.10, yes] }
  b: { on: queue, when: { waiting: { above: 50'000 }, bytes: { above: 100 MB } }, script: /x }
`);
  expect(triggers['a']?.script).toEqual(['/x', '+491701234567', '01701234567', '3.10', 'yes']);
  expect(triggers['b']?.when).toEqual({ waiting: { above: 50_000 }, bytes: { above: 100_000_000 } });
  const event = { type: 'verdict', server: 'primary', at: 1, fields: FIELDS } as const;
  expect(new AlertPolicy('a', required(triggers['a'], 'the trigger')).matches(event)).toBe(true);
});

const FIELDS = { word: 'ALONE', former: 'PROTECTED', means: '', why: '', todo: '' };

test.each([
  [
    'two words in one',
    'word: "ALONE, DOWN"',
    /found "ALONE, DOWN", expected one of PROTECTED, .* as a list: \[/,
  ],
  [
    'two operators in one',
    'by: "ann, bob"',
    /found "ann, bob", expected one name\. .* as a list: \[ann, bob\]$/,
  ],
  ['two operators in a pattern', 'by: { matches: "ann,bob*" }', /expected one name\. Write several/],
  ['a word of another field', 'former: gone', /found "gone", expected one of/],
  [
    'an amount as a word',
    'waiting: 50000',
    /expected above or below with a number, for example \{ above: 50000 \}/,
  ],
  ['a sign of its own for above', 'waiting: ">50000"', /for example \{ above: 50000 \}/],
  ['a sign of its own for below', 'waiting: "<= 5"', /for example \{ below: 5 \}/],
  ['a service that the profile does not have', 'service: reprot', /found "reprot", expected one of report/],
  ['a pattern as a word', 'service: rep*', /or a pattern such as \{ matches: "rep\*" \}/],
  ['a number that means two', 'waiting: { above: 50.000 }', /can mean 50 or 50000/],
  [
    'an order that does not exist',
    'order: switch-over',
    /found "switch-over", expected one of switchover, stop/,
  ],
  ['a quote of a word processor', 'why: “full”', /the typographic quote “/],
])('a trigger that would never fire is a warning at the start: %s', async (_, condition, wanted) => {
  const events: Readonly<Record<string, string>> = {
    waiting: 'queue',
    order: 'order',
    by: 'order',
    service: 'service',
  };
  const on = events[condition.split(':')[0] ?? ''] ?? 'verdict';
  const trigger = `  a: { on: ${on}, when: { ${condition} }, script: /x }\n`;
  await load(trigger);
  const home = await scratchDirectory('triggers');
  const file = join(home, 'peer.yaml');
  await writeFile(file, `services: { report: {} }\n${HEAD}${trigger}`);
  const { issues: found } = await validateProfile({
    file,
    server: 'primary',
    home,
    sets: [],
    purpose: 'look',
  });
  expect(found).toEqual([
    expect.objectContaining({ isWarning: true, text: expect.stringMatching(wanted) as string }),
  ]);
});

test('a mail server with its port, and a password file that is not there, are warnings at the start', async () => {
  const home = await scratchDirectory('triggers');
  const file = join(home, 'peer.yaml');
  const head = HEAD.replace('host: mail.example.org', 'host: "mail.example.org:587"');
  await writeFile(file, `${head}  a: { email: { to: ops@example.org } }\n`);
  const { issues: found } = await validateProfile({
    file,
    server: 'primary',
    home,
    sets: [],
    purpose: 'run',
  });
  expect(found.filter(({ isWarning }) => isWarning).map(({ text }) => text)).toEqual([
    'mail.host: found "mail.example.org:587", expected only the host: mail.example.org, with the port in mail.port: 587',
    'mail.passwordFile: found "secrets/mail", expected an existing file that this user has permission to read',
  ]);
});

test.each([
  [
    'a number that is none',
    'when: { why: x, word: { above: many } }',
    /word\.above: found "many", expected a number/,
  ],
  [
    'a template without quotes',
    'message: { topic: a, payload: {{summary}} }',
    /`\{\{` has a special meaning in YAML; put the value in quotes/,
  ],
])('%s is refused with its cause', async (_, text, wanted) => {
  expect((await faults(`  a: { ${text} }\n`)).join('\n')).toMatch(wanted);
});

test.each([
  ['named-queue', 'queue: "ORDERS.*", age: { above: 5m }, consumers: 0', null],
  ['named-queue', 'queue: [small, other], messages: { above: 10 }', null],
  ['named-queue', 'queue: "$share/g/jobs/#", consumers: 0', null],
  ['named-queue', 'queue: $share/g/t, age: { above: 1 }', /has no age/],
  ['dropped', 'queue: "temp/#"', null],
  ['named-queue', 'queue: small, messages: { above: 10 }', /never above 10/],
  ['named-queue', 'consumers: { below: 0 }', /never below 0/],
  ['named-queue', 'consumers: "<1"', /\{ below: 1 \}/],
  ['named-queue', 'consumers: 0, cause: slow', /with this number of consumers/],
  ['named-queue', 'messages: { below: 1 }, age: { above: 5 }', /an empty queue/],
  ['named-queue', 'queue: "ORDERS.>"', /a pattern with \*/],
  ['named-queue', 'queue: $queue/orders', /without a prefix/],
  ['named-queue', 'queue: DLQ.orders', /with deadLetters/],
  ['named-queue', 'queue: { matches: "^ORD" }', /not a regular expression/],
  ['queue', 'client: "scanner-*"', /matches/],
  ['queue', 'present: read again', /only ends an alert/],
  ['queue', 'waiting: { below: 5 }', /only long queues/],
  ['queue', 'waiting: { above: 5000000000 }', /never above/],
  ['salvage', 'present: decided', /only ends an alert/],
  ['certificate', 'days: 7', /30, 14, 3 or 0/],
  ['takeover', 'kind: failover, cause: stop', /a cause of this kind/],
  ['verdict', 'word: DOWN, former: DOWN', /reports a change/],
  ['state', 'present: PASSIVE', /standby does not report/],
  ['forward', 'hours: { above: 9999 }', /never above 9999/],
])('conditions that no event can meet are a warning: %s with %s', async (on, when, wanted) => {
  const home = await scratchDirectory('triggers');
  const file = join(home, 'peer.yaml');
  await writeFile(
    file,
    `queues: { small: { messagesMax: 10 } }\n${HEAD}  a: { on: ${on}, when: { ${when} }, script: /x }\n`,
  );
  const { issues } = await validateProfile({ file, server: 'primary', home, sets: [], purpose: 'look' });
  expect(issues.filter(({ text }) => text.includes('triggers.a'))).toMatchObject(
    wanted === null ? [] : [{ text: expect.stringMatching(wanted) as string }],
  );
});

test('the limit for an age is a time, and that for other numbers a size', async () => {
  const { triggers } = await load(
    '  a: { on: named-queue, when: { age: { above: 5m }, ready: { above: 1k } }, script: /x }\n',
  );
  expect(triggers['a']?.when).toEqual({ age: { above: 300 }, ready: { above: 1024 } });
});

test('too many triggers are refused with the limit', async () => {
  const many = Array.from({ length: 101 }, (_, n) => `  t${n}: { for: 30 s, script: /x }\n`);
  expect(await faults(many.join(''))).toEqual([expect.stringMatching(/101 entries.*at most 100/)]);
});

test('no subject hides behind the alert of another, also after a takeover', async () => {
  const trigger = required(
    (await load('  a: { on: service, when: { present: failed }, script: /x }\n')).triggers['a'],
    'the trigger',
  );
  const report = (policy: AlertPolicy, at: number, service: string, present = 'failed') => {
    policy.onEvent({ type: 'service', server: 'primary', at, fields: { service, present, why: '' } });
    return policy.takeDue(at + 10_000)[0]?.phase;
  };
  const policy = new AlertPolicy('a', trigger);
  expect([report(policy, 0, 'x'), report(policy, 20_000, 'y'), report(policy, 40_000, 'x')]).toEqual([
    'begun',
    'begun',
    undefined,
  ]);
  const next = new AlertPolicy('a', trigger, policy.history);
  expect([report(next, 60_000, 'y', 'runs'), report(next, 80_000, 'z')]).toEqual(['over', 'begun']);
});
