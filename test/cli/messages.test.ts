/** The input of `lockstep pub` and `lockstep sub`, as people type it. */
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { endpointsOf, parseEndpoints } from '../../src/cli/messages/endpoints.ts';
import { linesOf } from '../../src/cli/messages/split-lines.ts';
import { createProgram } from '../../src/cli/commands.ts';
import { parseDuration } from '../../src/cli/terminal/duration.ts';
import { loadProfile, projectDirectory } from '../../src/profile/index.ts';

test.each([
  ['other', '', 'other:1884'],
  ['other', 'for-clients', 'for-clients:1884'],
  ['127.0.0.1', 'localhost', 'localhost:1884'],
  ['container', 'localhost', 'localhost:1884 container:1884'],
])(
  'with peer.host %s and peer.clientHost "%s", the other server is tried at %s',
  async (host, clientHost, tried) => {
    const profile = await loadProfile({
      ...{ server: 'primary', home: projectDirectory, purpose: 'look' },
      file: join(projectDirectory, 'profiles/haprofile1/primary/peer.yaml'),
      sets: [
        'pair.secret=a-secret-of-the-tests-0123456789',
        `peer.host=${host}`,
        `peer.clientHost=${clientHost}`,
        'peer.clientPort=1884',
      ],
    });
    const [, ...others] = endpointsOf(profile, {}) ?? [];
    expect(others.map(({ name }) => name).join(' ')).toBe(tried);
  },
);

test.each([
  ['a,b:1884', 'a:1883 b:1884'],
  [' A ; b, a:1883,', 'a:1883 b:1883 a:1883'],
  ['mqtts://a/ tcp://[fd00::1]:7', 'TLS a:8883 [fd00::1]:7'],
])('--servers "%s" means %s', (typed, meant) => {
  const found = parseEndpoints(typed, {}).map(({ name, tls }) => `${tls === null ? '' : 'TLS '}${name}`);
  expect(found.join(' ')).toBe(meant);
});

test.each([
  [['pub'], /topic: it is missing/],
  [['pub', 'a/#', 'x'], /only subscribers can use the wildcards/],
  [['pub', 'a', 'two', 'words'], /"words": there is already a topic and a message/],
  [['pub', 'a', '--count', '3'], /--count: it needs a message/],
  [['pub', 'a', '-f', '/no/such/file'], /--file: .*no such file/],
  [['pub', 'a', 'x', '--servers', 'ws://a'], /ws:\/\/ is not supported/],
  [['pub', 'a', 'x', '--servers', 'mqtt://ann:secret@a'], /^(?!.*secret).*Use --user/],
  [['sub'], /single quotes/],
  [['sub', 'a/#/b'], /not a valid filter/],
  [['sub', '$queue/a', '-q', '0', '-C', '1'], /would lose the messages/],
  [['pub', '-h', 'a', '-t', 'b', '-m', 'c'], /use --servers/],
  [['pub', 'a', 'x', '-P', 'secret'], /^(?!.*secret).*--password-file/],
  [['pub', 'a', 'x', '--ca-file', ''], /127.0.0.1:1883 is not encrypted/],
])('lockstep %j is refused before it connects', async (words, why) => {
  const parsed = (await createProgram(words[0])).parseAsync([...words, '--profile', 'haprofile1'], {
    from: 'user',
  });
  await expect(parsed).rejects.toMatchObject({ exitCode: 2, message: expect.stringMatching(why) });
});

async function lines(...chunks: readonly Buffer[]): Promise<string[]> {
  const found: string[] = [];
  for await (const line of linesOf(Readable.from(chunks))) found.push(line.toString('latin1'));
  return found;
}

test('lines keep their bytes, wherever the input is split', async () => {
  const input = Buffer.from('\xef\xbb\xbfa \r\n\nb\xfc\rc\n d', 'latin1');
  for (let at = 1; at < input.length; at += 1)
    expect(await lines(input.subarray(0, at), input.subarray(at))).toEqual(['a ', 'b\xfc\rc', ' d']);
  await expect(lines(Buffer.from('\ufeffa\n', 'utf16le'))).rejects.toThrow('UTF-16');
});

test('files from Windows make no stray messages', async () => {
  expect(await lines(Buffer.from('\ufeffa\r\n\ufeffb\r\n\x1a'))).toEqual(['a', 'b']);
  const unmarked = Buffer.from('order 1\r\n', 'utf16le');
  await expect(lines(unmarked)).rejects.toThrow('UTF-16');
  await expect(lines(unmarked.swap16())).rejects.toThrow('UTF-16');
});

test('a flag takes the same units of time as a profile', () => {
  expect(['1sec', '30d', '1.500 s', '2'].map(parseDuration)).toEqual([1_000, 30 * 86_400_000, 1_500, 2_000]);
});
