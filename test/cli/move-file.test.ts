/** The file of `lockstep move`. Source: docs/setup/from-activemq.md. */
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { addressesIn, readMoveFile } from '../../src/cli/move/move-file.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const DEFAULTS = 'connectionTimeout=5000&soWriteTimeout=9';

async function fileWith(text: string | Buffer): Promise<string> {
  const path = join(await scratchDirectory('move'), 'move.yaml');
  await writeFile(path, text);
  return path;
}

test.each([
  ['nio://a:1?jms.password=secret', [`tcp://a:1?${DEFAULTS}`]],
  [
    'failover:tcp://a:1,tcp://[::1]:2?randomize=false',
    [`tcp://a:1?${DEFAULTS}`, `tcp://[::1]:2?${DEFAULTS}`],
  ],
  [
    'failover:(nio+ssl://a:1?socket.enabledProtocols=TLSv1.3, ssl://b:2)?timeout=3&nested.verifyHostName=false',
    [
      `ssl://a:1?${DEFAULTS}&verifyHostName=false&socket.enabledProtocols=TLSv1.3`,
      `ssl://b:2?${DEFAULTS}&verifyHostName=false`,
    ],
  ],
  ['amqp://a:5672', null],
  ['tcp://ann:secret@a:1', null],
  ['failover:(tcp://a:1,b)', null],
])('the addresses in %s', (url, expected) => {
  expect(addressesIn(url, 9)).toEqual(expected);
});

test("the manual's file is valid, and its paths are relative to it", async () => {
  const page = readFileSync(join(projectDirectory, 'docs/setup/from-activemq.md'), 'utf8');
  const path = await fileWith(/```yaml\n(.*?)```/s.exec(page)?.[1] ?? '');
  expect((await readMoveFile(path)).lockstep.trustStore).toBe(join(path, '../conf/client.ts'));
});

test('all errors of a file are listed, without a password', async () => {
  const path = await fileWith(
    'activemq: { url: tcp://ann:4711@a:1, password: 4711 }\nlockstep: { url: tcp://b:1, password:4711 }\n',
  );
  const { message } = (await readMoveFile(path).catch((error: unknown) => error)) as Error;
  expect(message).toMatch(
    /activemq\.url must be.*activemq\.password must be text.*lockstep has an unknown key password\./,
  );
  expect(message.replace(path, '')).not.toContain('4711');
});

test('a value in Latin-1 is refused, and a comment is not', async () => {
  const text = '# café\nactivemq: { url: tcp://a:1, password: café }\nlockstep: { url: tcp://b:1 }\n';
  await expect(readMoveFile(await fileWith(Buffer.from(text, 'latin1')))).rejects.toThrow(
    /not UTF-8; save it as UTF-8/,
  );
});

test.each(['', 'shop.>', 'a,b', 'queue://a', 'DLQ.a', 'ActiveMQ.DLQ', 'a'.repeat(151)])(
  'the receipts can\'t be in "%s"',
  async (name) => {
    const path = await fileWith(
      `activemq: { url: tcp://a:1 }\nlockstep: { url: tcp://b:1 }\nreceipts: '${name}'`,
    );
    await expect(readMoveFile(path)).rejects.toThrow(/receipts must be the name of an ordinary queue/);
  },
);
