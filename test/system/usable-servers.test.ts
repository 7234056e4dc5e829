/**
 * PROTECTED means that clients could use either server.
 *
 * @module-tag integration
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SERVERS, type ServerName } from '../../src/base/index.ts';
import { adviceFor, pairVerdict } from '../../src/core/verdict/index.ts';
import { ownMachine } from '../support/machines/own-machine.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { TestAuthority } from '../support/test-authority.ts';

async function summaryOf(pair: PairUnderTest): Promise<string> {
  const both = { primary: await pair.status('primary'), secondary: await pair.status('secondary') };
  const verdict = pairVerdict(both);
  return `${verdict.word} ${verdict.means} ${verdict.why}. Do now: ${adviceFor({ ...both, verdict, now: Date.now() }).todo}`;
}

const heardByPrimary = (pair: PairUnderTest, need: string) =>
  expect.poll(async () => (await pair.status('primary'))?.peerLacks).toMatchObject([{ need }]);

test('certificates: a warning before they expire, then AT RISK, and no switchover to the worse server', async () => {
  const pair = await freshPair(['listeners.mqtts.enabled=true']);
  const authority = TestAuthority.create();
  for (const name of SERVERS) {
    const { certificateFile, keyFile } = authority.issueLocal(name, { days: 31 });
    pair.serverSettings[name].push(`tls.certificateFile=${certificateFile}`, `tls.keyFile=${keyFile}`);
  }
  const renew = (name: ServerName, days: number) => {
    authority.issueLocal(name, { days });
    return pair.client(name).post('/reload', { why: 'test' });
  };
  const switchover = () => pair.client('primary').post('/switchover', { why: 'test' });
  const summary = () => expect.poll(() => summaryOf(pair));
  await pair.startBoth();
  await summary().toMatch(/^PROTECTED.*Do now: nothing/);
  await renew('secondary', 29);
  await summary().toMatch(/^PROTECTED.*Do now: renew the certificate/);

  await renew('secondary', -1);
  await heardByPrimary(pair, 'certificates');
  await summary().toMatch(/^AT RISK.*secondary: TLS clients can't connect.*secondary\.crt expired/);
  expect(await switchover()).toMatchObject({ kind: 'refused', why: expect.stringContaining('expired') });

  await renew('primary', -1);
  await summary().toMatch(/^AT RISK Clients can't connect over TLS/);
  expect(await switchover()).toMatchObject({ kind: 'done', nowServing: 'secondary' });
  for (const name of SERVERS) await renew(name, 400);
  await summary().toMatch(/^PROTECTED.*Do now: nothing/);
});

test('a standby that clients on other machines could not reach gets no switchover, but takes over and says so', async () => {
  const pair = await freshPair();
  pair.serverSettings.primary.push('listeners.mqtt.host=0.0.0.0');
  pair.serverSettings.secondary.push('listeners.mqtt.host=127.0.0.1');
  await pair.startBoth();
  await heardByPrimary(pair, 'addresses');
  expect(await summaryOf(pair)).toMatch(/^AT RISK.*listeners\.mqtt from other machines/);
  expect(await pair.client('primary').post('/switchover', { why: 'test' })).toMatchObject({
    kind: 'refused',
  });
  pair.server('primary').kill('SIGKILL');
  await pair.waitForState('secondary', 'STANDALONE');
  expect(await summaryOf(pair)).toMatch(
    /Clients can't connect at one of the pair's addresses.*host 0\.0\.0\.0/,
  );
});

test("a standby whose store can't be written ends PROTECTED without traffic, and gets no switchover", async () => {
  const pair = await freshPair();
  const { sh } = await ownMachine(pair);
  await pair.startBoth();
  const journal = join(pair.storePath('secondary'), '*', 'journal');
  await sh(`mount --bind -o ro ${journal} ${journal}`);
  await heardByPrimary(pair, 'disk');
  expect(await summaryOf(pair)).toMatch(/^AT RISK.*secondary: its store .* can't be written \(EROFS/);
  expect(await pair.client('primary').post('/switchover', { why: 'test', anyway: true })).toMatchObject({
    kind: 'refused',
  });
  await sh(`umount ${journal}`);
  await expect.poll(() => summaryOf(pair)).toMatch(/^PROTECTED/);
});
