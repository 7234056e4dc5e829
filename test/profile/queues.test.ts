/** Queues in a profile: their names and topics, and what must match the other server. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  loadProfile,
  pairIssues,
  parseQueue,
  InvalidProfileError,
  type Profile,
} from '../../src/profile/index.ts';
import { AUTO_QUEUE_DEFAULTS, profileQueues, queuesFrom } from '../../src/runtime/queues/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

type Server = 'primary' | 'secondary';

const profile = (server: Server, queues: string): string => `server: ${server}
pair: { name: test, secret: not-for-anybody-else }
peer: { host: 127.0.0.1 }
lock: { file: share/lock.lck }
gateway: { host: 127.0.0.1 }
store: { path: store-${server} }
queues: ${queues}
`;

async function written(
  primary: string,
  secondary = primary,
): Promise<{ home: string; fileOf: (server: Server) => string }> {
  const home = await scratchDirectory('queues');
  await mkdir(join(home, 'share'));
  const fileOf = (server: Server): string => join(home, `${server}.yaml`);
  await writeFile(fileOf('primary'), profile('primary', primary));
  await writeFile(fileOf('secondary'), profile('secondary', secondary));
  return { home, fileOf };
}

async function load(queues: string): Promise<Profile> {
  const { home, fileOf } = await written(queues);
  return loadProfile({ file: fileOf('primary'), server: 'primary', home, sets: [], purpose: 'look' });
}

async function faults(queues: string): Promise<string[]> {
  const error: unknown = await load(queues).catch((reason: unknown) => reason);
  if (!(error instanceof InvalidProfileError)) throw new Error('not refused');
  return error.issues.map(({ text }) => text);
}

test('a queue has defaults, and its name can be almost any text', async () => {
  const { queues } = await load('{ "Aufträge für Halle 7/neu": {}, b.c: { from: plant/#, messagesMax: 5 } }');
  expect(queuesFrom(queues)).toMatchObject([
    {
      name: 'Aufträge für Halle 7/neu',
      settings: {
        readers: 'clients',
        filters: [],
        qos: 1,
        bounds: { messages: 1_000_000, bytes: 1024 ** 3, whenFull: 'refuse' },
        failuresMax: 20,
      },
    },
    { name: 'b.c', settings: expect.objectContaining({ filters: ['plant/#'] }) as unknown },
  ]);
});

test.each([
  ['{ a+b: {} }', 'queues.a+b: found that name, expected up to 200 characters without + and #'],
  ['{ "": {} }', 'found that name'],
  ['{ forward/x: {} }', 'expected a name that does not start with forward/'],
  ['{ q: { from: [plant/#, $share/g/a] } }', 'queues.q.from: found "$share/g/a", expected topic filters'],
  ['{ q: { from: $SYS/# } }', 'found "$SYS/#"'],
  ['{ q: { from: a/#/b } }', 'found "a/#/b"'],
  ['{ q: { from: a+ } }', 'found "a+"'],
  ['{ q: { whenFull: dropNewest } }', 'expected one of refuse, dropOldest'],
])('%s is refused', async (queues, why) => {
  expect(await faults(queues)).toEqual([expect.stringContaining(why)]);
});

test('both servers have the same queues', async () => {
  const misfits = async (primary: string, secondary: string): Promise<string[]> => {
    const { home, fileOf } = await written(primary, secondary);
    return (await pairIssues(fileOf, { home, purpose: 'look' })).map(({ text }) => text);
  };
  expect(await misfits('{ q: { messagesMax: 5 }, r: {} }', '{ r: {}, q: { messagesMax: 5 } }')).toEqual([]);
  expect(await misfits('{ q: { messagesMax: 5 } }', '{ q: {} }')).toEqual([
    expect.stringContaining('queues'),
  ]);
});

test('autoQueues has defaults, and limits by patterns with dots and stars', async () => {
  expect((await load('{}')).autoQueues).toEqual(AUTO_QUEUE_DEFAULTS);
  const { autoQueues } = await load(
    '{}\nautoQueues: { deleteAfter: 2d, limits: { "orders.*": { sizeMax: 5 GiB } } }',
  );
  expect(autoQueues).toMatchObject({
    deleteAfter: 172_800,
    limits: { 'orders.*': { sizeMax: 5 * 1024 ** 3, failuresMax: 20 } },
  });
});

test.each([
  ['"orders.>": {}', 'the only wildcard'],
  ['"orders.#": {}', 'the only wildcard'],
  ['"$queue/*": {}', 'without the prefix'],
  ['"DLQ.*": { failuresMax: 1 }', 'only messagesMax, sizeMax, whenFull'],
  ['"*": { redeliveryDelay: 5 }', 'read as milliseconds'],
])('the pattern %s gets a warning', async (entry, text) => {
  const { home, fileOf } = await written(`{}\nqueueSettings: { ${entry} }`);
  expect((await pairIssues(fileOf, { home, purpose: 'look' }))[0]).toMatchObject({
    isWarning: true,
    text: expect.stringContaining(text),
  });
});

test.each([
  ['{}\nautoQueues: { limits: { "orders.>": {} } }', 'the only wildcard'],
  ['{ "queue://jobs": {} }', 'its prefix is read as part of the name'],
  ['{ q: { from: "topic://plant/#" } }', 'without a prefix'],
  ['{ q: { from: $temp/# } }', 'are private'],
  ['{ q: { from: VirtualTopic.Orders } }\namqp: { topicNames: activemq }', "MQTT's form"],
])('%j is reported', async (queues, text) => {
  const { home, fileOf } = await written(queues);
  expect((await pairIssues(fileOf, { home, purpose: 'look' }))[0]?.text).toContain(text);
});

test('a command refuses a line end in a name, and a queue that would collect temporary topics', () => {
  expect([parseQueue('q\r', {}), parseQueue('q', { from: ['$temp/+'] })]).toEqual([
    { errors: [expect.stringContaining('line end')] },
    { errors: [expect.stringContaining('are private')] },
  ]);
});

test('a queue of the profile collects its virtual topic', async () => {
  const queues = '{ Consumer.a.VirtualTopic.x: {}, Team.a.b.Events.x.>: {} }';
  const filtersIn = async (more: string) =>
    profileQueues(await load(queues + more)).map(({ settings }) => settings.filters);
  expect(await filtersIn('')).toEqual([['VirtualTopic/x'], []]);
  expect(await filtersIn('\nvirtualTopics: { Events.>: { prefixes: Team.*.*. } }')).toEqual([
    [],
    ['Events/x/#'],
  ]);
});

test.each([
  ['virtualTopics: { Events.>: { prefixes: Team.* } }', 'end with a dot'],
  ['virtualTopics: { Events/#: {} }', 'one pattern such as'],
  ['access: { certificateUsers: { ann: { subjects: CN=ann } } }', 'known or any'],
  ['access: { certificateNames: any, certificateUsers: { ann: { subjects: [CN=ann, O=x] } } }', 'in quotes'],
  [
    'access: { certificateNames: any, certificateUsers: { a: { subjects: CN=x }, b: { subjects: cn=x } } }',
    'a has it too',
  ],
])('%s is refused', async (section, why) => {
  expect(await faults(`{}\n${section}`)).toEqual([expect.stringContaining(why)]);
});

test.for([
  ['[billing, /billing]', 'billing already has the prefix billing/'],
  ['[temp]', 'own queues start with temp/'],
  ['[/forward]', 'own queues start with forward/'],
  ['[/]', 'always exists'],
  ['[' + 'ü'.repeat(21) + ']', 'at most 40 bytes'],
])('the virtual hosts %s are refused', async ([hosts, why]) => {
  expect(await faults('{}\namqp: { virtualHosts: ' + hosts + ' }')).toEqual([expect.stringContaining(why)]);
});

test('a dead-letter exchange has the name that operators see', async () => {
  expect(await faults('{ a: { deadLetterExchange: billing/a/b } }')).toEqual([
    expect.stringContaining('billing/a%2Fb'),
  ]);
  expect(parseQueue('a', { deadLetterExchange: 'a#b' })).toEqual({
    errors: [expect.stringContaining('a%23b')],
  });
  expect(parseQueue('a', { deadLetterExchange: 'billing/amq.default' })).toHaveProperty('options');
});
