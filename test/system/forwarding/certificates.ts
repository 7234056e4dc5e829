/** The certificates of a forward and of its Mosquitto expire, and are renewed while the pair runs. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect } from 'vitest';
import { freePort } from '../../support/free-ports.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';
import { checkDelivery } from '../../support/clients/mqtt-js.ts';
import { RemoteMosquitto, RemoteSubscriber } from '../../support/servers/remote-mosquitto.ts';
import { protectedPair } from '../../support/processes/traffic.ts';
import { LossyRelay } from './lossy-relay.ts';
import {
  waitUntilEmpty,
  EXACT,
  exactPublisher,
  forwardsSetting,
  inboxOf,
  waitForStatus,
  until,
} from './operations.ts';

const NEW_KEY = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes';

export async function renewedCertificates(): Promise<void> {
  const cwd = await scratchDirectory('forward-certificates');
  const openssl = (words: string): unknown =>
    execFileSync('openssl', words.split(' '), { cwd, stdio: 'pipe' });
  /** With `days` below 0, it has expired. */
  const issue = (name: string, days: number): void => {
    openssl(
      `req ${NEW_KEY} -keyout ${name}.key -out request -subj /CN=${name} -addext subjectAltName=IP:127.0.0.1`,
    );
    openssl(
      `x509 -req -in request -CA ca.crt -CAkey ca.key -copy_extensions copy -days ${days} -out ${name}.crt`,
    );
  };
  openssl(`req -x509 ${NEW_KEY} -keyout ca.key -out ca.crt -subj /CN=authority`);
  issue('office', 30);
  issue('plant', 30);
  const port = await freePort();
  const remote = await RemoteMosquitto.create([
    // Otherwise it changes to a user that can't read these files.
    'user root',
    `listener ${port} 127.0.0.1`,
    'require_certificate true',
    ...[`cafile ${cwd}/ca.crt`, `certfile ${cwd}/office.crt`, `keyfile ${cwd}/office.key`],
  ]);
  remote.start();
  const [line, office] = [await LossyRelay.to(port), new RemoteSubscriber(remote.port)];
  const [caFile, certificateFile, keyFile] = ['ca.crt', 'plant.crt', 'plant.key'].map((file) =>
    join(cwd, file),
  );
  const to = `mqtts://127.0.0.1:${line.port}`;
  const { pair } = await protectedPair([
    forwardsSetting({ office: { from: 'orders/#', to, caFile, certificateFile, keyFile, mqtt: { qos: 2 } } }),
  ]);
  await office.ready;
  const publisher = await exactPublisher(pair, 'certified');
  for (const [name, why] of [
    ['plant', /refuses the certificate of this server/],
    ['office', /the certificate of 127\.0\.0\.1:\d+ has expired/],
  ] as const) {
    await waitUntilEmpty(pair);
    issue(name, -1);
    remote.reload();
    // Until Mosquitto has read its files, connections still work.
    await until(pair, 'a stopped forward', async () => {
      if ((await waitForStatus(pair, 'office')).state === 'runs') line.heal();
      return (await waitForStatus(pair, 'office')).state === 'stopped';
    });
    for (let n = 0; n < 20; n += 1) publisher.publish();
    // An attempt between the new key and the new certificate has another reason.
    await expect
      .poll(async () => (await waitForStatus(pair, 'office', ({ waiting }) => waiting === 20)).why, {
        interval: 200,
      })
      .toMatch(why);
    issue(name, 30);
    remote.reload();
  }
  await until(pair, 'all messages', () => office.received.length >= publisher.sent);
  expect(
    checkDelivery([publisher], inboxOf(office.received.map((heard) => heard.split('=')[1] ?? ''))),
  ).toEqual(EXACT);
}
