/** Messages go to real HTTP servers, which give all kinds of responses. Source: features/forwards/ports.ts. */
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { retryAfterMs } from '../../../../src/features/forwards/io/http-status.ts';
import { requestTimeoutMs } from '../../../../src/features/forwards/io/timeouts.ts';
import { NESTING_MAX } from '../../../../src/features/forwards/io/json-scan.ts';
import { openForwarding } from '../../../../src/features/forwards/io/index.ts';
import type { BatchDestination } from '../../../../src/features/forwards/ports.ts';
import { targetAt } from '../../../support/samples/forward-options.ts';
import { scratchDirectory } from '../../../support/scratch-directory.ts';
import { TestAuthority } from '../../../support/test-authority.ts';
import { messageWith } from './outbound.ts';

type Settings = Parameters<typeof targetAt>[1];
type Asked = Readonly<{ request: IncomingMessage; body: string }>;

const portOf = (server: Server): number => (server.address() as AddressInfo).port;

/** Returns a server that responds with `answer`, and the requests that it has received. */
async function serverWith(answer: (response: ServerResponse, count: number) => void) {
  const asked: Asked[] = [];
  const its = { connections: 0 };
  const server = createServer((request, response) => {
    const pieces: Buffer[] = [];
    request.on('data', (piece: Buffer) => pieces.push(piece));
    request.on('end', () => {
      asked.push({ request, body: Buffer.concat(pieces).toString() });
      answer(response, asked.length);
    });
  });
  server.on('connection', () => (its.connections += 1));
  await new Promise<void>((settle) => server.listen(0, '127.0.0.1', settle));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  const place = `127.0.0.1:${portOf(server)}`;
  return { server, asked, its, place, url: `http://${place}/in?key=1` };
}

const farAt = (
  url: string,
  more: Settings = {},
  forwarding = openForwarding({ pairId: () => 'pair' }),
): BatchDestination => {
  const far = forwarding.batchDestination(targetAt(url, { ackTimeout: 2_000, ...more }));
  onTestFinished(() => far.close());
  return far;
};

const ended =
  (status: number, headers: Record<string, string> = {}, text = '') =>
  (response: ServerResponse): void =>
    void response.writeHead(status, headers).end(text);

const containing = (text: string): string => expect.stringContaining(text) as string;

test('a batch is a list with the form of each payload, and all requests share one connection', async () => {
  const { asked, its, url } = await serverWith(ended(204));
  const far = farAt(url);
  expect(await far.open()).toEqual({ kind: 'open', through: null, refused: [] });
  expect(asked).toEqual([]);
  const payloads = ['{"big": 12345678901234567890}', 'warm "x"', new Uint8Array([0xff, 0])];
  expect(
    await far.put(
      payloads.map((payload, n) => messageWith(n + 1, payload)),
      null,
      [],
    ),
  ).toEqual({
    kind: 'taken',
  });
  expect(await far.put([messageWith(4, '1')], null, [])).toEqual({ kind: 'taken' });
  const [first] = asked;
  expect(first?.request).toMatchObject({ method: 'POST', url: '/in?key=1' });
  expect(first?.request.headers).toMatchObject({
    'content-type': 'application/json',
    'user-agent': 'lockstep',
  });
  // The number is not rounded.
  expect(first?.body).toContain('"payload":{"big": 12345678901234567890}');
  expect(JSON.parse(first?.body ?? '')).toMatchObject([
    { id: 'pair/1.1.0', time: '2030-01-01T00:00:00.001Z', topic: 'site/press', format: 'json' },
    { id: 'pair/1.2.0', format: 'text', payload: 'warm "x"' },
    { id: 'pair/1.3.0', format: 'base64', payload: '/wA=' },
  ]);
  // The first one only showed that the server is there.
  expect(its.connections).toBe(2);
});

test('a single message is the whole body; its ID, time and topic are headers, and so are those of the file', async () => {
  const { asked, url } = await serverWith(ended(200, {}, 'thanks'));
  const files = await scratchDirectory('http');
  const [headersFile, passwordFile] = [join(files, 'headers'), join(files, 'password')];
  writeFileSync(headersFile, 'X-Plant: Ulm\r\n\r\ncontent-type: text/csv\r\n');
  writeFileSync(passwordFile, 'secret\n');
  const far = farAt(url, { http: { body: 'single', headersFile }, user: 'plant', passwordFile });
  await far.open();
  expect(await far.put([messageWith(1, 'a;b', { mapped: 'site/Öl' })], null, [])).toEqual({ kind: 'taken' });
  expect(asked[0]?.body).toBe('a;b');
  expect(asked[0]?.request.headers).toMatchObject({
    ...{ 'idempotency-key': 'pair/1.1.0', 'lockstep-time': '2030-01-01T00:00:00.001Z' },
    ...{ 'lockstep-topic': 'site/%C3%96l', 'x-plant': 'Ulm', 'content-type': 'text/csv' },
    authorization: `Basic ${Buffer.from('plant:secret').toString('base64')}`,
  });

  writeFileSync(headersFile, 'X-Plant: Ulm\nsecret token\n');
  expect(await far.open()).toMatchObject({
    kind: 'setUp',
    why: `line 2 of ${headersFile} is not a header of the form Name: value`,
  });
});

test('each status tells whether to wait, to change something, or to set the message aside', async () => {
  let next = ended(200);
  const { url, place } = await serverWith((response) => next(response));
  const far = farAt(url);
  await far.open();
  const answerTo = async (...answer: Parameters<typeof ended>): Promise<unknown> => {
    next = ended(...answer);
    return far.put([messageWith(1, '1')], null, []);
  };
  expect(await answerTo(500, {}, 'out of\n order')).toEqual({
    kind: 'unclear',
    why: `${place} responded with 500: out of order`,
    todo: '',
  });
  for (const [kind, statuses] of Object.entries({
    taken: [200, 201, 202, 204],
    message: [400, 413, 415, 422],
    unclear: [207, 500, 502, 507],
    timeout: [408, 504],
    unavailable: [409, 425, 503],
    later: [429],
    setUp: [401, 403, 404, 405, 431],
  }))
    for (const status of statuses) expect(await answerTo(status), String(status)).toMatchObject({ kind });
  for (const status of [413, 500, 503])
    expect(await answerTo(status, { 'retry-after': '0' })).toMatchObject({ kind: 'later', isPause: true });
  expect(await answerTo(307, { location: 'https://elsewhere.example.com/in?key=1' })).toEqual({
    kind: 'setUp',
    why: `${place} redirects to an address at https://elsewhere.example.com`,
    todo: 'Enter the new address in `to`',
  });
});

test('all three forms of a date in Retry-After are GMT, in any time zone', () => {
  vi.stubEnv('TZ', 'America/Chicago');
  onTestFinished(() => void vi.unstubAllEnvs());
  const now = Date.UTC(2030, 0, 6, 8, 49, 7);
  for (const date of [
    'Sun, 06 Jan 2030 08:49:37 GMT',
    'Sunday, 06-Jan-30 08:49:37 GMT',
    'Sun Jan  6 08:49:37 2030',
  ])
    expect(retryAfterMs(date, now), date).toBe(30_000);
  for (const other of ['', 'soon', '-1']) expect(retryAfterMs(other, now)).toBe(null);
});

test('a reason has no secret of the forward, even if the service repeats it in another form', async () => {
  const files = await scratchDirectory('http');
  const [headersFile, passwordFile] = [join(files, 'headers'), join(files, 'password')];
  writeFileSync(headersFile, 'X-Key: Kx81\nCookie: a=Cq77Zr; b=1\n');
  writeFileSync(passwordFile, 'Pw<4&Yt>9\n');
  let said = '';
  const { place } = await serverWith((response) => ended(400, {}, `bad message: ${said}.`)(response));
  const address = `http://${place}/messages/Hk29sLm0Qp4Vw8Ze?code=Qs%2F55%2BUv`;
  const far = farAt(address, { user: 'ann', passwordFile, http: { headersFile } });
  await far.open();
  for (said of [
    ...['/messages/Hk29sLm0Qp4Vw8Ze', '\\/messages\\/Hk29sLm0Qp4Vw8Ze', 'hk29slm0qp4v', 'Kx81', 'Cq77Zr'],
    ...['Qs/55+Uv', 'Qs%252F55%252BUv', 'Pw<4&Yt>9', 'Pw&lt;4&amp;Yt&gt;9', 'Pw\\u003c4\\u0026Yt\\u003e9'],
    Buffer.from('ann:Pw<4&Yt>9').toString('base64'),
  ])
    expect(await far.put([messageWith(1, '1')], null, []), said).toMatchObject({
      why: expect.stringMatching(/400: bad message: \W*…\W*$/) as string,
    });
});

test('Kafka: only an offset confirms a record, and each bridge has its own way to refuse one', async () => {
  let offsets: unknown;
  const { asked, url } = await serverWith((response) =>
    ended(200, {}, JSON.stringify({ offsets }))(response),
  );
  const far = farAt(url, { http: { body: 'kafka' } });
  await far.open();
  const put = async (answer: unknown): Promise<unknown> => {
    offsets = answer;
    const result = await far.put([messageWith(1, '{"value":1}'), messageWith(2, 'warm')], null, []);
    return 'stored' in result ? [result.kind, result.stored] : result.kind;
  };
  const good = { partition: 0, offset: 7 };
  expect(await put([{ ...good, error_code: null, error: null }, good])).toBe('taken');
  expect(asked[0]?.request.headers['content-type']).toBe('application/vnd.kafka.json.v2+json');
  expect(JSON.parse(asked[0]?.body ?? '')).toMatchObject({
    records: [
      { key: 'site/press', value: { id: 'pair/1.1.0', payload: { value: 1 } } },
      { key: 'site/press', value: { id: 'pair/1.2.0', payload: 'warm' } },
    ],
  });
  const confluent = (code: number): unknown => ({
    partition: null,
    offset: null,
    error_code: code,
    error: 'no',
  });
  const strimzi = (message: string, code = 500): unknown => ({ error_code: code, message });
  const redpanda = (code: number): unknown => ({ partition: 1, offset: -1, error_code: code });
  for (const [answer, result] of [
    [
      [good, confluent(50002)],
      ['message', [0]],
    ],
    [
      [confluent(50003), good],
      ['unavailable', [1]],
    ],
    [[confluent(50002), confluent(50003)], 'unavailable'],
    [[confluent(1), confluent(1)], 'message'],
    [[confluent(2), confluent(2)], 'unavailable'],
    [
      [good, strimzi('The message is 2000000 bytes when serialized which is larger than 1048576')],
      ['message', [0]],
    ],
    [
      [good, strimzi('Expiring 1 record(s) for plant-0')],
      ['unavailable', [0]],
    ],
    [
      [good, strimzi('what now')],
      ['unclear', [0]],
    ],
    [[strimzi('no such topic', 404), strimzi('no such topic', 404)], 'setUp'],
    // Redpanda lists partitions, so the place of an entry says nothing about a record.
    [[good], 'taken'],
    [[redpanda(6)], 'unavailable'],
    [[good, redpanda(10)], 'message'],
    [[redpanda(37)], 'unclear'],
    [[{ partition: 0, offset: -1 }], 'unclear'],
    [[null, 7], 'unclear'],
    [[{ ...good, error_code: null, error: null }], 'setUp'],
    [[good, good, good], 'setUp'],
    [[], 'setUp'],
    [undefined, 'setUp'],
  ])
    expect(await put(answer), JSON.stringify(answer)).toEqual(result);
});

test('a test posts an empty list with the headers of the forward, and warns of what it could not check', async () => {
  let status = 204;
  const { asked, url } = await serverWith((response) => ended(status)(response));
  const passwordFile = join(await scratchDirectory('http'), 'token');
  writeFileSync(passwordFile, 'abc\n');
  const tried = (more: Settings = {}): Promise<unknown> => farAt(url, { passwordFile, ...more }).test();
  const warning = (text: string): unknown => ({ kind: 'works', warnings: [containing(text)] });
  const doubt = (text: string): unknown => ({
    kind: 'works',
    warnings: [containing(text)],
    isUnproven: true,
  });
  expect(await tried()).toEqual({ kind: 'works', warnings: [] });
  expect(asked).toMatchObject([{ body: '[]', request: { headers: { authorization: 'Bearer abc' } } }]);
  expect(await tried({ http: { body: 'single' } })).toEqual(doubt('login were not checked'));
  expect(asked).toHaveLength(1);
  expect(await tried({ http: { body: 'kafka' } })).toMatchObject({ why: containing('REST bridge') });
  expect(asked[1]?.body).toBe('{"records":[]}');
  expect(await tried({ user: 'ann', passwordFile: '' })).toEqual(warning('`user` is not sent'));
  for (status of [400, 413, 415, 422, 500]) expect(await tried()).toEqual(doubt('an empty list'));
  for (status of [401, 404, 502, 503])
    expect(await tried()).toMatchObject({ why: containing(`with ${status}`) });
  writeFileSync(passwordFile, 'Bearer abc\n');
  status = 204;
  expect(await tried()).toEqual(warning('starts with "Bearer"'));
  writeFileSync(passwordFile, 'ab€\n');
  expect(await tried()).toMatchObject({ kind: 'setUp', why: containing("can't be sent as a token") });
});

test('JSON with a byte order mark, a final NUL or too many levels is sent as text, byte for byte', async () => {
  const { asked, url } = await serverWith(ended(204));
  const far = farAt(url);
  await far.open();
  const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);
  const texts = ['\ufeff{"a":1}', '{"a":1}\0', nested(NESTING_MAX + 1), 'é"\n€'.repeat(50_000)];
  const bytes = Buffer.alloc(300_001, 'ff00fe', 'hex');
  await far.put(
    [...texts, bytes, nested(NESTING_MAX)].map((one, n) => messageWith(n + 1, one)),
    null,
    [],
  );
  expect(JSON.parse(asked[0]?.body ?? '')).toMatchObject([
    ...texts.map((payload) => ({ format: 'text', payload })),
    { format: 'base64', payload: bytes.toString('base64') },
    { format: 'json' },
  ]);
});

test('a service that confirms before it has read a large message still gets all of it', async () => {
  const { server, asked, url } = await serverWith(() => undefined);
  server.on('request', (_, response: ServerResponse) => response.end());
  const far = farAt(url, { http: { body: 'single' } });
  await far.open();
  expect(await far.put([messageWith(1, 'x'.repeat(8_000_000))], null, [])).toEqual({ kind: 'taken' });
  await expect.poll(() => asked[0]?.body.length).toBe(8_000_000);
});

test('only a request with one message gets more time for its size', () => {
  expect([requestTimeoutMs(1_000, 1, 50_000), requestTimeoutMs(1_000, 2, 50_000)]).toEqual([6_000, 1_000]);
});

test('a server that asks for a pause is left alone for so long, also by the next connection', async () => {
  const { asked, url } = await serverWith(ended(429, { 'retry-after': '1' }));
  const forwarding = openForwarding({ pairId: () => 'pair' });
  const far = farAt(url, {}, forwarding);
  await far.open();
  expect(await far.put([messageWith(1, '1')], null, [])).toMatchObject({ kind: 'later' });
  const next = farAt(url, {}, forwarding);
  expect(await next.open()).toMatchObject({ kind: 'later', why: containing('has asked for a pause until') });
  await expect.poll(() => next.open()).toMatchObject({ kind: 'open' });
  expect(asked).toHaveLength(1);
});

test('no answer in time, or half of one, confirms nothing', async () => {
  const { url } = await serverWith((response, count) => {
    if (count === 1) return;
    response.writeHead(200, { 'content-length': '100' });
    response.write('half', () => response.destroy());
  });
  const far = farAt(url, { ackTimeout: 1_000 });
  await far.open();
  expect(await far.put([messageWith(1, '1')], null, [])).toMatchObject({
    kind: 'timeout',
    why: containing('did not respond within 1 s'),
  });
  expect(await far.put([messageWith(1, '1')], null, [])).toMatchObject({
    kind: 'unclear',
    why: containing('closed the connection'),
  });
});

test('the server closes the kept connection just when the next batch is sent: it is sent again', async () => {
  const { server, asked, url } = await serverWith((response, count) => {
    if (count === 2) response.destroy();
    else response.end();
  });
  const far = farAt(url);
  await far.open();
  for (const n of [1, 2]) expect(await far.put([messageWith(n, '1')], null, [])).toEqual({ kind: 'taken' });
  expect(asked).toHaveLength(3);
  server.closeAllConnections();
  await new Promise((settle) => server.close(settle));
  expect(await far.put([messageWith(3, '1')], null, [])).toMatchObject({ kind: 'later' });
  expect(await far.open()).toMatchObject({ kind: 'later', why: containing('refuses connections') });
});

test('https: the certificate is checked, and read again for each connection', async () => {
  const authority = TestAuthority.create();
  const start = async (issued: ReturnType<TestAuthority['issueLocal']>): Promise<string> => {
    const server = createSecureServer({ cert: issued.cert, key: issued.key }, (request, response) => {
      request.resume();
      response.end();
    });
    await new Promise<void>((settle) => server.listen(0, '127.0.0.1', settle));
    onTestFinished(() => void server.close());
    return `https://localhost:${portOf(server)}/`;
  };
  const far = farAt(await start(authority.issueLocal()), { caFile: authority.certificateFile });
  expect(await far.open()).toMatchObject({ kind: 'open' });
  expect(await far.put([messageWith(1, '1')], null, [])).toEqual({ kind: 'taken' });
  const old = farAt(await start(authority.issueLocal('old', { days: -1 })), {
    caFile: authority.certificateFile,
  });
  expect(await old.open()).toMatchObject({ kind: 'setUp', why: containing('has expired') });
});
