/**
 * Requests between the servers in addition to frames, over real channels on loopback. Source:
 * src/ports/peer-rpc.ts.
 */
import { request } from 'node:http';
import { createServer } from 'node:net';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { otherServer, type ServerName } from '../../../src/base/index.ts';
import { incarnation } from '../../../src/core/pair/index.ts';
import { HttpPeerRpc, WsChannel } from '../../../src/io/backchannel/index.ts';
import { PROBE_BYTES_MAX, type Bytes } from '../../../src/ports/index.ts';
import { SkewedClock, secret } from './ws-pair.ts';
import { freePort } from '../../support/free-ports.ts';
import { TcpRelay } from '../net/tcp-relay.ts';
import { SystemRandom } from '../../../src/io/system/index.ts';

const random = new SystemRandom();
const OF = { primary: incarnation('run-p'), secondary: incarnation('run-s') };

type Side = { questions: HttpPeerRpc; port: number; said: string[] };

/** Returns two connected servers. `through`: a port that replaces that of the secondary. */
async function met(
  answers: Readonly<Record<string, (question: unknown) => Promise<unknown>>>,
  secrets = { primary: secret, secondary: secret },
  through?: number,
  tls: 'offered' | 'required' = 'offered',
): Promise<Record<ServerName, Side>> {
  const ports = { primary: await freePort(), secondary: await freePort() };
  const up: ServerName[] = [];
  const side = async (server: ServerName): Promise<Side> => {
    const other = otherServer(server);
    const said: string[] = [];
    const rpc = new HttpPeerRpc({
      incarnation: OF[server],
      pairName: 'plant',
      secret: secrets[server],
      peer: { host: '127.0.0.1', port: (server === 'primary' ? through : undefined) ?? ports[other] },
      peerInfo: () => ({
        incarnation: OF[other],
        answers: ['sum', 'bytes', 'fails', 'large', 'never', 'secret', 'line'],
      }),
    });
    for (const [subject, answerer] of Object.entries(answers))
      rpc.handle(subject, answerer, { isConfidential: subject === 'secret' });
    const channel = new WsChannel({
      server,
      incarnation: OF[server],
      pairName: 'plant',
      secret,
      listen: { host: '127.0.0.1', port: ports[server] },
      peer: { host: '127.0.0.1', port: ports[other] },
      options: { dialInterval: 50, tls },
      clock: new SkewedClock(),
      random,
      log: { write: ({ text }) => void said.push(text) },
      rpc,
    });
    await channel.open({
      up: () => void up.push(server),
      frame: () => undefined,
      lost: () => undefined,
      refused: () => undefined,
    });
    onTestFinished(() => channel.close());
    return { questions: rpc, port: ports[server], said };
  };
  const sides = { primary: await side('primary'), secondary: await side('secondary') };
  await expect.poll(() => [...up].sort()).toEqual(['primary', 'secondary']);
  return sides;
}

const all = async (bytes: Bytes): Promise<Buffer> => Buffer.concat(await Readable.from(bytes).toArray());

test('a question is answered by what JSON can say, by bytes, or by the reason why not', async () => {
  const megabytes = Buffer.alloc(5_000_000, 'lockstep');
  const { primary } = await met({
    sum: (numbers) => Promise.resolve((numbers as number[]).reduce((sum, each) => sum + each, 0)),
    bytes: () => Promise.resolve(Readable.from([megabytes])),
    fails: () => Promise.reject(new Error('there is no such file')),
    large: (text) => Promise.resolve((text as string).length),
  });

  expect(await primary.questions.request('sum', [1, 2, 3])).toEqual({ kind: 'answered', value: 6 });
  expect(await primary.questions.request('large', 'x'.repeat(2_000_000))).toEqual({
    kind: 'answered',
    value: 2_000_000,
  });
  const bytes = await primary.questions.fetch('bytes', null);
  expect(bytes.kind === 'answered' && (await all(bytes.value)).equals(megabytes)).toBe(true);
  expect(await primary.questions.request('fails', null)).toEqual({
    kind: 'refused',
    why: 'there is no such file',
  });
  expect(await primary.questions.request('weather', null)).toMatchObject({ kind: 'unknown' });
  const many = await Promise.all(
    Array.from({ length: 50 }, (_, i) => primary.questions.request('sum', [i, 1])),
  );
  expect(many).toEqual(many.map((_, i) => ({ kind: 'answered', value: i + 1 })));
});

test('no answer in time is silence, and so is an answer that breaks off', async () => {
  const { primary } = await met({
    never: () => new Promise(() => undefined),
    bytes: () =>
      Promise.resolve(
        Readable.from(
          (function* () {
            yield Buffer.from('{"half":');
            throw new Error('the disk failed');
          })(),
        ),
      ),
  });
  expect(await primary.questions.request('never', null, 100)).toMatchObject({ kind: 'silent' });
  expect(await primary.questions.request('bytes', null)).toMatchObject({ kind: 'silent' });
});

test('without the secret there is no answer, and nobody asks a question again that was overheard', async () => {
  let asked = 0;
  const count = { sum: () => Promise.resolve((asked += 1)) };
  const strangers = await met(count, { primary: 'another secret of a stranger', secondary: secret });
  expect(await strangers.primary.questions.request('sum', [])).toMatchObject({ kind: 'refused' });
  expect(asked).toBe(0);

  const heard: Buffer[] = [];
  const ear = createServer((socket) => socket.on('data', (piece) => void heard.push(piece)));
  await new Promise<void>((resolve) => ear.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void ear.close());
  const { port } = ear.address() as { port: number };
  const { primary, secondary } = await met(count, undefined, port);
  expect(await primary.questions.request('sum', [], 200)).toMatchObject({ kind: 'silent' });

  const [head = '', body = ''] = Buffer.concat(heard).toString().split('\r\n\r\n');
  const authorization = /authorization: (.*)/i.exec(head)?.[1] ?? '';
  const again = (text: string): Promise<number> =>
    new Promise((resolve, reject) => {
      const place = { host: '127.0.0.1', port: secondary.port, method: 'POST', path: '/questions/sum' };
      const repeated = request({ ...place, headers: { authorization }, agent: false }, (response) => {
        response.resume();
        resolve(response.statusCode ?? 0);
      });
      repeated.once('error', reject);
      repeated.end(text);
    });
  // The first to arrive is the delayed request itself.
  expect(await again(body)).toBe(200);
  expect(await again(body)).toBe(403);
  expect(asked).toBe(1);
});

test('a probe of the line needs TLS with the secret, and its size is limited', async () => {
  const { primary, secondary } = await met({}, { primary: secret, secondary: 'a secret of a stranger' });
  const [own, foreign] = [primary.questions.openLineProbe(), secondary.questions.openLineProbe()];
  onTestFinished(() => own.close());
  expect((await own.exchange({ out: 0, back: PROBE_BYTES_MAX + 1 }, 30_000)).kind).toBe('silent');
  expect((await own.exchange({ out: 100_000, back: PROBE_BYTES_MAX }, 30_000)).kind).toBe('answered');
  expect((await foreign.exchange({ out: 0, back: 0 }, 30_000)).kind).toBe('silent');
  const plain = { method: 'POST', headers: { authorization: 'TLS', 'lockstep-bytes': '1' } };
  expect((await fetch(`http://127.0.0.1:${secondary.port}/questions/line`, plain)).status).toBe(403);
});

test.each([
  ['where the frames are', 'sum', 'required'],
  ['always if they are confidential', 'secret', 'offered'],
] as const)('questions and answers are encrypted %s', async (_, subject, tls) => {
  const relay = await TcpRelay.open(await freePort(), 0, () => undefined);
  onTestFinished(() => relay.close());
  const { primary, secondary } = await met(
    { [subject]: (numbers) => Promise.resolve(numbers) },
    { primary: secret, secondary: secret },
    relay.port,
    tls,
  );
  relay.target = secondary.port;
  expect(await primary.questions.request(subject, ['nobody else reads this'])).toMatchObject({
    kind: 'answered',
  });
  expect(Buffer.concat(relay.dialled).toString('latin1')).not.toMatch(/nobody else|requests/);
});
