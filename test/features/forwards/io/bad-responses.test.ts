/**
 * Whatever the address, the payload or the answer, each call returns a result. Source: features/forwards/ports.ts.
 *
 * @module-tag slow
 */
import { createServer, type AddressInfo, type Socket } from 'node:net';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { checkReachable, openForwarding } from '../../../../src/features/forwards/io/index.ts';
import type { StreamEvents } from '../../../../src/ports/index.ts';
import { targetAt } from '../../../support/samples/forward-options.ts';
import { messageWith, oddPayloads } from './outbound.ts';

const SECRET = 'Zq81Lm';
const forwarding = () => openForwarding({ pairId: () => 'pair' });

/** Returns the host and port of a server that calls `answer` for the first bytes of each connection. */
async function answering(answer: (socket: Socket) => void): Promise<string> {
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', () => answer(socket));
  });
  await new Promise<void>((settle) => server.listen(0, '127.0.0.1', settle));
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const endless =
  (start: string, piece: string, pauseMs = 0) =>
  (socket: Socket): void => {
    const more = (error?: Error | null): void => {
      if (!error) setTimeout(() => socket.write(piece, more), pauseMs);
    };
    socket.write(start, more);
  };

async function putAt(
  place: string,
  body: 'batch' | 'single' | 'kafka',
  payload: Buffer,
  ackTimeout = 30_000,
) {
  const far = forwarding().batchDestination(
    targetAt(`http://${place}/in?code=${SECRET}`, { ackTimeout, http: { body } }),
  );
  await far.open();
  const result = await far.put([messageWith(1, payload)], null, []);
  await far.close();
  return result;
}

test('HTTP: only a complete success confirms, and no reason has the secret', async () => {
  let bytes = '';
  const place = await answering((socket) => socket.end(bytes, 'latin1'));
  const statuses = fc.constantFrom(0, 100, 101, 103, 200, 204, 207, 301, 400, 401, 413, 429, 500, 503, 999);
  const headers = fc.subarray(
    [
      ...[`Location: http://${SECRET}.test/?code=${SECRET}`, `Location: ${SECRET}`, 'Retry-After: 1e999'],
      ...[
        'Connection: upgrade\r\nUpgrade: x',
        'Content-Length: 9999',
        'Content-Length: -1',
        `\0${SECRET}: \xff`,
      ],
      ...['Transfer-Encoding: chunked', `X: ${'x'.repeat(20_000)}`],
    ],
    { maxLength: 2 },
  );
  const texts = fc.oneof(
    oddPayloads.map(String),
    oddPayloads.map((entry) => `{"offsets":[${String(entry)}]}`),
    fc.constantFrom(SECRET, `{"offsets":[{"error_code":500,"message":"${SECRET}"}]}`, '['.repeat(99_999)),
  );
  const forms = fc.constantFrom('batch', 'single', 'kafka');
  await fc.assert(
    fc.property(statuses, headers, texts, forms, oddPayloads, async (status, lines, text, form, payload) => {
      bytes = [`HTTP/1.1 ${status} X`, ...lines, '', text].join('\r\n');
      const result = await putAt(place, form, payload);
      expect(JSON.stringify(result)).not.toMatch(new RegExp(`${SECRET}|unexpected error`, 'i'));
      if (result.kind === 'taken')
        expect([status, form]).toEqual([expect.toBeOneOf([200, 204]), expect.not.stringMatching('kafka')]);
    }),
    { seed: 1, numRuns: 400 },
  );
});

test('HTTP: an answer without an end is given up', async () => {
  const head = (status: number): string => `HTTP/1.1 ${status} X\r\n\r\n`;
  const large = 'x'.repeat(65_536);
  const kindFor = async (answer: (socket: Socket) => void, ackTimeout?: number): Promise<string> =>
    (await putAt(await answering(answer), 'batch', Buffer.from('1'), ackTimeout)).kind;
  expect(
    await Promise.all([
      kindFor(endless(head(200), large)),
      kindFor(endless(head(400), large)),
      kindFor(endless('HTTP/1.1 200 X\r\n', 'A: b\r\n'.repeat(999))),
      kindFor(endless(head(200), 'x', 20), 1_000),
      kindFor(endless(head(429), 'x', 20), 1_000),
      kindFor(endless('', head(102), 20), 1_000),
    ]),
  ).toEqual(['taken', 'message', 'unclear', 'timeout', 'later', 'timeout']);
});

test('PostgreSQL: an answer that is not one, or has no end, fails the connection', async () => {
  let answer = endless('HTTP/1.1 400 X\r\n\r\n', 'x'.repeat(1_000_000));
  const place = await answering((socket) => answer(socket));
  const open = async (): Promise<unknown> => {
    const sql = { table: 't', columns: { v: 'text' } };
    const far = forwarding().batchDestination(targetAt(`postgres://ann@${place}/site`, { sql }));
    return far.open().finally(() => far.close());
  };
  expect(await open()).toMatchObject({ kind: 'later', why: expect.stringContaining('too long') as string });
  const packet = (type: string, content: Iterable<number>): Buffer =>
    Buffer.from([type.charCodeAt(0), 0, 0, 0, [...content].length + 4, ...content]);
  const content = fc.array(fc.constantFrom(0, 0, 0, 1, 7, 11, 12, 73, 255), { maxLength: 12 });
  const packets = fc
    .tuple(fc.constantFrom(...'RZETDCSK12GdsIN?'.split('')), content)
    .map((one) => packet(...one));
  const welcome = [packet('R', [0, 0, 0, 0]), packet('Z', [73])];
  await fc.assert(
    fc.property(fc.boolean(), fc.array(packets, { maxLength: 5 }), async (isWelcome, all) => {
      answer = (socket) => {
        if (!isWelcome) return void socket.end(Buffer.concat(all));
        socket.write(Buffer.concat(welcome));
        socket.once('data', () => socket.end(Buffer.concat(all)));
      };
      expect(await open()).toMatchObject({ kind: expect.toBeOneOf(['later', 'setUp']) as string });
    }),
    { seed: 1, numRuns: 300 },
  );
});

test('PostgreSQL: an error that repeats the password is shown without it', async () => {
  const fields = Buffer.from(`SFATAL\0C28P01\0Mwrong password ${SECRET}\0\0`);
  const place = await answering((socket) =>
    socket.end(Buffer.from([0x45, 0, 0, 0, fields.length + 4, ...fields])),
  );
  const sql = { table: 't', columns: { v: 'text' } };
  const far = forwarding().batchDestination(targetAt(`postgres://ann:${SECRET}@${place}/site`, { sql }));
  expect(await far.test()).toMatchObject({ kind: 'setUp', why: `${place}: wrong password …` });
});

test('an address that is no URL is a trouble of every call, and is not shown', async () => {
  const ports = forwarding();
  for (const start of ['http://127.0.0.1.8080', 'https://<host>', 'postgres://[', 'mqtt://<broker>']) {
    const target = targetAt(`${start}/?code=${SECRET}`);
    const far = ports.batchDestination(target);
    const trouble = {
      kind: 'setUp',
      why: 'the address is not a valid URL',
      todo: 'Correct the address in `to`',
    };
    for (const call of [
      ...[far.open(), far.test(), far.put([messageWith(1, '1')], null, [])],
      ...[ports.dial(target, {} as StreamEvents), ports.credentials(target)],
    ])
      expect(await call).toEqual(trouble);
    expect(await checkReachable(target)).toMatchObject({ why: trouble.why });
    await far.close();
  }
});
