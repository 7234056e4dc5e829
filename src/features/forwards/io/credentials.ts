/** The credentials that a forward sends to a broker: a password from a file, or a token made from a key in it. */
import { errorText } from '../../../base/index.ts';
import { exposedLogin, type ForwardFailure } from '../core/index.ts';
import type { ForwardCredentials, ForwardTarget } from '../ports.ts';
import { readPasswordFile as passwordIn } from '../../../io/credentials/index.ts';
import { pemFile } from '../../../io/net/index.ts';
import { hostPortOf } from './connect.ts';
import { jwt, sasToken } from './tokens.ts';
import { fileFailure, setupFailure } from './failures.ts';

/** The clouds accept tokens for up to 24 hours. */
const TOKEN_SECONDS = 3600;

/** `now`: ms since 1970. */
export async function credentialsFor(
  target: ForwardTarget,
  now: number,
): Promise<ForwardCredentials | ForwardFailure> {
  const exposed = exposedLogin(target.forward, target.address);
  if (exposed !== null) return exposed;
  const { user, passwordFile: file, mqtt } = target.forward;
  if (mqtt.login === 'password') {
    try {
      const password = file === '' ? null : Buffer.from(await passwordIn(file));
      const usual = mqtt.dialect === 'azure-iot-hub' ? hubUser(target) : null;
      return { user: user === '' ? usual : user, password, expiresAt: null };
    } catch (error) {
      return fileFailure(error);
    }
  }
  if (file === '') return setupFailure('there is no key for signing a token', 'Set `passwordFile`');
  if (mqtt.clientId === '')
    return setupFailure(
      'a token needs the name of a device',
      'Set `mqtt.clientId` to the name of the device there',
    );
  try {
    const seconds = Math.floor(now / 1000);
    const login = await (mqtt.login === 'sas' ? withSas : withJwt)(target, seconds);
    return {
      user: login.user,
      password: Buffer.from(login.token),
      expiresAt: (seconds + TOKEN_SECONDS) * 1000,
    };
  } catch (error) {
    return fileFailure(error);
  }
}

type TokenLogin = Readonly<{ user: string; token: string }>;

/** Azure IoT Hub needs this user name with a token and with a certificate. */
const hubUser = ({ forward, address }: ForwardTarget): string =>
  `${hostPortOf(address).host}/${forward.mqtt.clientId}/?api-version=2021-04-12`;

async function withSas(target: ForwardTarget, now: number): Promise<TokenLogin> {
  const { forward, address } = target;
  const { user, passwordFile: file, mqtt } = forward;
  const key = await passwordIn(file);
  // The user name starts with the name of the hub, which may differ from the address.
  const hub = user === '' ? hostPortOf(address).host : (user.split('/')[0] ?? '');
  // The client ID of a module is `device/module`.
  const resource = `${hub}/devices/${mqtt.clientId.replace('/', '/modules/')}`;
  return {
    user: user === '' ? hubUser(target) : user,
    token: sasToken(resource, key, now + TOKEN_SECONDS),
  };
}

async function withJwt({ forward }: ForwardTarget, now: number): Promise<TokenLogin> {
  const { passwordFile: file, mqtt } = forward;
  const pem = await pemFile(file, '').then(String, (error: unknown) => {
    throw new Error(`${file} can't be read: ${errorText(error)}`, { cause: error });
  });
  const key = pem.includes('PRIVATE KEY-') ? pem : await passwordIn(file);
  const user = forward.user === '' ? mqtt.clientId : forward.user;
  // Google's client IDs contain the project that the token is for.
  const project = /^projects\/([^/]+)\//.exec(mqtt.clientId)?.[1];
  const claims = { iat: now, exp: now + TOKEN_SECONDS, sub: user };
  try {
    return { user, token: jwt(project === undefined ? claims : { ...claims, aud: project }, key) };
  } catch (error) {
    throw new Error(`${file} can't be used: ${errorText(error)}`, { cause: error });
  }
}
