/**
 * The backchannel with TLS: which connections are encrypted or refused, and that nobody in between can
 * disable the encryption.
 */
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import type { ServerName } from '../../../src/base/index.ts';
import { incarnation } from '../../../src/core/pair/index.ts';
import type { WsChannelDeps } from '../../../src/io/backchannel/index.ts';
import {
  respondToChallenge,
  challengeText,
  REFUSALS,
  verifyResponse,
  type PairCredentials,
} from '../../../src/io/backchannel/handshake.ts';
import { nonceWith, negotiateEncryption, type TlsMode } from '../../../src/io/backchannel/encryption.ts';
import { SystemRandom } from '../../../src/io/system/index.ts';
import { entriesFrame } from '../../support/samples/frames.ts';
import { TcpRelay } from '../net/tcp-relay.ts';
import { secret, WsPair, type WsSide } from './ws-pair.ts';
import { freePort } from '../../support/free-ports.ts';

const WORD = 'nobody-else-reads-this';
const codes = ({ lines }: WsSide): (string | undefined)[] => lines.map((line) => line.code);

type Modes = Readonly<Record<ServerName, TlsMode>>;

/**
 * Returns two servers. The primary connects through a relay that records the data, and the secondary never
 * connects itself.
 */
async function sidesOf(modes: Modes, differs: Partial<WsChannelDeps> = {}) {
  const pair = await WsPair.fresh();
  onTestFinished(pair.close);
  const relay = await TcpRelay.open(await freePort(), pair.ports.secondary, pair.changed);
  pair.closeLater(() => relay.close());
  const options = (server: ServerName) => ({ dialInterval: 40, tls: modes[server] });
  const nobody = { host: '127.0.0.1', port: await freePort() };
  const secondary = await pair.start('secondary', { options: options('secondary'), peer: nobody });
  const there = { host: '127.0.0.1', port: relay.port };
  const primary = await pair.start('primary', { options: options('primary'), peer: there, ...differs });
  return { pair, relay, primary, secondary };
}

for (const [modes, isEncrypted] of [
  [{ primary: 'required', secondary: 'required' }, true],
  [{ primary: 'required', secondary: 'offered' }, true],
  [{ primary: 'offered', secondary: 'required' }, true],
  // On one machine.
  [{ primary: 'offered', secondary: 'offered' }, false],
  [{ primary: 'off', secondary: 'offered' }, false],
] as const)
  test(`frames between a primary with tls: ${modes.primary} and a secondary with tls: ${modes.secondary} are ${isEncrypted ? 'encrypted' : 'plain'}`, async () => {
    const { pair, relay, primary, secondary } = await sidesOf(modes);
    await pair.until(() => primary.seen.isUp && secondary.seen.isUp);
    primary.channel.send(entriesFrame(1, Buffer.from(WORD)));
    primary.channel.send(entriesFrame(2, Buffer.alloc(5_000_000, 7)));
    await pair.until(() => secondary.seen.frames.length === 2);
    expect(Buffer.concat(relay.dialled).includes(WORD)).toBe(!isEncrypted);
    expect([...codes(primary), ...codes(secondary)]).toEqual([]);
  });

test('a server that does not encrypt and one that requires it refuse each other, and say what to do', async () => {
  for (const modes of [
    { primary: 'required', secondary: 'off' },
    { primary: 'off', secondary: 'required' },
  ] as const) {
    const { pair, primary, secondary } = await sidesOf(modes);
    await pair.until(() => primary.lines.length > 0);
    expect(codes(primary)).toEqual(['LS_CHANNEL_TLS']);
    expect(primary.lines[0]?.text).toContain('Set backchannel.tls: required on both');
    expect([...primary.seen.told, ...secondary.seen.told]).toEqual([]);
  }
});

test('with TLS, another secret and another pair are told apart, by both', async () => {
  const required = { primary: 'required', secondary: 'required' } as const;
  for (const [differs, code] of [
    [{ secret: 'another one' }, 'LS_CHANNEL_SECRET'],
    [{ pairName: 'plant 8' }, 'LS_CHANNEL_PAIR_NAME'],
  ] as const) {
    const { pair, primary, secondary } = await sidesOf(required, differs);
    await pair.until(() => primary.lines.length > 0 && secondary.lines.length > 0);
    expect([codes(primary), codes(secondary)]).toEqual([[code], [code]]);
  }
});

/** Connects without TLS. Resolves to the number of the refusal; 0 if it is accepted. */
async function dialWith(nonce: string, port: number): Promise<number> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/`);
  onTestFinished(() => socket.terminate());
  return new Promise((resolve) => {
    socket.on('close', resolve);
    socket.once('message', (challenge: Buffer) => {
      const self = {
        server: 'secondary',
        incarnation: incarnation('old'),
        pairName: 'plant 7',
        secret,
      } as const;
      const answering = respondToChallenge(challenge.toString(), self, nonce);
      socket.once('message', () => resolve(0));
      if (answering.kind === 'answer') socket.send(answering.text);
    });
  });
}

test.each([
  ['offered', nonceWith('id', 'off'), 0, []],
  ['required', nonceWith('id', 'off'), REFUSALS.tls, ['LS_CHANNEL_TLS']],
  ['offered', 'no mode', REFUSALS.version, ['LS_CHANNEL_VERSION']],
  ['off', 'no mode', REFUSALS.version, ['LS_CHANNEL_VERSION']],
  ['required', 'no mode', REFUSALS.version, ['LS_CHANNEL_VERSION']],
] as const)(
  'with tls: %s, a plain connection with the nonce "%s" gets %i',
  async (tls, nonce, refusal, said) => {
    const pair = await WsPair.fresh();
    onTestFinished(pair.close);
    const primary = await pair.start('primary', { options: { dialInterval: 60_000, tls } });
    for (let attempt = 0; attempt < 3; attempt++)
      expect(await dialWith(nonce, pair.ports.primary)).toBe(refusal);
    expect(codes(primary)).toEqual(said);
  },
);

test('a listener that states no TLS mode is refused, with one line that names the ways on', async () => {
  const pair = await WsPair.fresh();
  onTestFinished(pair.close);
  const refusals: number[] = [];
  const old = new WebSocketServer({ host: '127.0.0.1', port: pair.ports.secondary });
  onTestFinished(() => old.close());
  old.on('connection', (socket) => {
    socket.on('close', (code) => (refusals.push(code), pair.changed()));
    socket.send(challengeText('no mode'));
  });
  const primary = await pair.start('primary');
  await pair.until(() => refusals.length >= 3);
  expect(new Set(refusals)).toEqual(new Set([REFUSALS.version]));
  expect(codes(primary)).toEqual(['LS_CHANNEL_VERSION']);
  expect(primary.lines[0]?.text).toMatch(/to 0\.8\.0 first, or stop both and start both with this release/);
});

test('who takes the offer of TLS out of what the servers say connects nobody', () => {
  const self = (server: ServerName): PairCredentials => ({
    server,
    incarnation: incarnation(server),
    pairName: 'p',
    secret,
  });
  const random = new SystemRandom();
  const said = nonceWith(random.id(), 'offered');
  const heard = said.replace('offered', 'off');
  const answering = respondToChallenge(
    challengeText(heard),
    self('primary'),
    nonceWith(random.id(), 'offered'),
  );
  expect(verifyResponse(answering.kind === 'answer' ? answering.text : '', self('secondary'), said)).toEqual({
    kind: 'refused',
    refusal: 'secret',
  });
});

test('two servers on two machines encrypt wherever both can', () => {
  const modes = ['offered', 'required', 'off'] as const;
  const table = modes.map((own) => modes.map((peers) => negotiateEncryption(own, peers, false)));
  expect(table).toEqual([
    ['tls', 'tls', 'plain'],
    ['tls', 'tls', 'none'],
    ['plain', 'none', 'plain'],
  ]);
});
