/**
 * The backchannel with TLS: which connections are encrypted or refused, and that nobody in between can
 * disable the encryption.
 */
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import type { ServerName } from '../../../src/base/index.ts';
import { incarnation } from '../../../src/core/pair/index.ts';
import type { WsChannelDeps } from '../../../src/io/backchannel/index.ts';
import {
  respondToChallenge,
  challengeText,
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
    expect(primary.lines[0]?.text).toContain('set backchannel.tls: offered on both');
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

/**
 * Connects like a server with the first release, which has no TLS. Resolves to the number of the refusal; 0
 * if it is accepted.
 */
async function firstReleaseDials(port: number): Promise<number> {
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
      const answering = respondToChallenge(challenge.toString(), self, 'its nonce');
      socket.once('message', () => resolve(0));
      if (answering.kind === 'answer') socket.send(answering.text);
    });
  });
}

test('a server of the first release is let in where TLS is offered, and refused where it is required', async () => {
  for (const [tls, refused, said] of [
    ['offered', 0, []],
    // "speaks another version of the backchannel; run the same release of Lockstep on both servers"
    ['required', 4002, ['LS_CHANNEL_TLS']],
  ] as const) {
    const pair = await WsPair.fresh();
    onTestFinished(pair.close);
    const primary = await pair.start('primary', { options: { dialInterval: 60_000, tls } });
    expect(await firstReleaseDials(pair.ports.primary)).toBe(refused);
    await pair.until(() => primary.seen.isUp || primary.lines.length > 0);
    expect(codes(primary)).toEqual(said);
  }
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
