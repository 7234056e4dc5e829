/** Passwords and tokens for MQTT brokers. Source: src/features/forwards/io/tokens.ts. */
import { createHmac, createPublicKey, generateKeyPairSync, verify } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openForwarding } from '../../../../src/features/forwards/io/index.ts';
import type { ForwardCredentials } from '../../../../src/features/forwards/ports.ts';
import { targetAt } from '../../../support/samples/forward-options.ts';
import { scratchDirectory } from '../../../support/scratch-directory.ts';

const HUB = 'mqtts://hub.azure-devices.net:8883';

async function credentials(
  secret: string,
  more: Parameters<typeof targetAt>[1] = {},
): Promise<ForwardCredentials> {
  const passwordFile = join(await scratchDirectory('credentials'), 'secret');
  writeFileSync(passwordFile, secret);
  return (await openForwarding({ pairId: () => 'pair' }).credentials(
    targetAt(HUB, { passwordFile, ...more }),
  )) as ForwardCredentials;
}

const isInAnHour = (at: number | null): boolean => Math.abs((at ?? 0) - Date.now() - 3_600_000) < 60_000;

test('a password is read anew each time', async () => {
  expect(await credentials('secret\n', { user: 'plant' })).toEqual({
    user: 'plant',
    password: Buffer.from('secret'),
    expiresAt: null,
  });
  expect(await credentials('', { user: 'plant' })).toMatchObject({ kind: 'setUp' });
  expect(await credentials('', { passwordFile: '' })).toEqual({
    user: null,
    password: null,
    expiresAt: null,
  });
});

test('Azure IoT Hub: the token names the device and is signed with its key', async () => {
  const key = Buffer.from('the key of the device').toString('base64');
  const { user, password, expiresAt } = await credentials(key, { mqtt: { login: 'sas', clientId: 'press' } });
  expect(user).toBe('hub.azure-devices.net/press/?api-version=2021-04-12');
  const [, fields = ''] = String(password).split('SharedAccessSignature ');
  const token = new URLSearchParams(fields);
  expect(token.get('sr')).toBe('hub.azure-devices.net/devices/press');
  expect(Number(token.get('se')) * 1000).toBe(expiresAt);
  expect(isInAnHour(expiresAt)).toBe(true);
  const signed = `hub.azure-devices.net%2Fdevices%2Fpress\n${token.get('se') ?? ''}`;
  expect(token.get('sig')).toBe(
    createHmac('sha256', 'the key of the device').update(signed).digest('base64'),
  );
  expect(await credentials(key, { mqtt: { login: 'sas' } })).toMatchObject({ kind: 'setUp' });
});

test('JSON Web Tokens are signed with an RSA key, an EC key or a secret', async () => {
  const clientId = 'projects/plant/locations/eu/registries/r/devices/press';
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;
  const ec = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
  for (const key of [rsa, ec]) {
    const pem = key.export({ type: 'pkcs8', format: 'pem' }).toString();
    const { user, password, expiresAt } = await credentials(pem, { mqtt: { login: 'jwt', clientId } });
    const [header = '', claims = '', signature = ''] = String(password).split('.');
    const read = (part: string): unknown => JSON.parse(Buffer.from(part, 'base64url').toString());
    expect(read(header)).toEqual({ alg: key === rsa ? 'RS256' : 'ES256', typ: 'JWT' });
    expect(read(claims)).toMatchObject({ aud: 'plant', exp: (expiresAt ?? 0) / 1000, sub: user });
    const publicKey = { key: createPublicKey(key), dsaEncoding: 'ieee-p1363' } as const;
    const content = Buffer.from(`${header}.${claims}`);
    expect(verify('sha256', content, publicKey, Buffer.from(signature, 'base64url'))).toBe(true);
  }
  const { password } = await credentials('shared secret', { mqtt: { login: 'jwt', clientId: 'press' } });
  const [header = '', claims = '', signature] = String(password).split('.');
  expect(signature).toBe(
    createHmac('sha256', 'shared secret').update(`${header}.${claims}`).digest('base64url'),
  );
  const other = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  expect(await credentials(other, { mqtt: { login: 'jwt', clientId } })).toMatchObject({ kind: 'setUp' });
});
