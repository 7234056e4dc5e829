/**
 * Tries what forwards, triggers and services need, in the way that they use it. No probe runs one of their programs,
 * logs in or sends a message. Each rejects with a reason that contains no secret.
 */
import { X509Certificate } from 'node:crypto';
import { dirname } from 'node:path';
import { dateText, errorText, required } from '../../base/index.ts';
import { greetMailServer } from '../../features/alerts/io/index.ts';
import { destinationKindOf, kindOfForward } from '../../features/forwards/core/index.ts';
import {
  checkReachable,
  connectOnce,
  credentialsFor,
  headersIn,
  readForwardTlsFiles,
} from '../../features/forwards/io/index.ts';
import { whyNoUser, whyNotRunnable } from '../../features/services/io/programs/index.ts';
import { authoritiesIn, readPasswordFile, trustedAuthorities } from '../../io/credentials/index.ts';
import { pemFile } from '../../io/net/index.ts';
import { readdir } from '../../io/side-process/index.ts';
import { isLoopbackHost, type Profile } from '../../profile/index.ts';
import { whyUnwritable } from '../settings/start-check.ts';

/** `name`: of the forward, trigger or service. `value`: of the key, or its first item. */
type Request = Readonly<{ profile: Profile; section: string; name: string; value: string }>;

/**
 * `content`: of the file. `account`: set if the content can't be tried without a login. It must then be the same on
 * both servers, if they use the same account. `doubts`: failures that leave it usable, which only `doctor` shows.
 */
export type Found = Readonly<{ content: string; account?: string; doubts?: readonly string[] }>;

export type ProbeFunction = (request: Request) => Promise<Found> | Promise<void>;

function assertNone(why: string | null | undefined): void {
  if (typeof why === 'string') throw new Error(why);
}

export const password = async ({ value }: Request): Promise<Found> => ({
  content: await readPasswordFile(value),
});

export const authorities = async ({ value }: Request): Promise<Found> => ({
  content: (await authoritiesIn(value)).join(),
});

export const pem = ({ value }: Request): Promise<Found> =>
  pemFile(value, '').then(
    (content) => ({ content: String(content) }),
    (cause: unknown) => Promise.reject(new Error(`${value} can't be read: ${errorText(cause)}`, { cause })),
  );

const forwardOf = ({ profile, name }: Request) => required(profile.forwards[name], 'the forward of a key');

export async function forwardPassword(request: Request): Promise<Found> {
  const forward = forwardOf(request);
  if (forward.mqtt.login === 'password') return { ...(await password(request)), account: forward.user };
  // A device may have two keys for its tokens.
  const token = await credentialsFor(
    { name: request.name, forward, address: forward.to[0] ?? '' },
    Date.now(),
  );
  assertNone('why' in token ? token.why : null);
  return { content: '' };
}

export const forwardHeaders: ProbeFunction = async ({ value }) => ({
  content: JSON.stringify(Object.entries(await headersIn(value)).sort(([a], [b]) => (a < b ? -1 : 1))),
  account: '',
});

export async function forwardCertificate(request: Request): Promise<Found> {
  const { cert = '' } = await readForwardTlsFiles({ ...forwardOf(request), caFile: '' });
  const until = Date.parse(new X509Certificate(cert).validTo);
  assertNone(until < Date.now() ? `${request.value} expired on ${dateText(until)}` : null);
  return { content: String(cert) };
}

/** A handshake shows whether they are right, but PostgreSQL has it only as a part of its login. */
export async function forwardAuthorities(request: Request): Promise<Found> {
  const isSql = forwardOf(request).to.some((address) => destinationKindOf(address) === 'sql');
  return { ...(await authorities(request)), ...(isSql && { account: '' }) };
}

/** Returns true if the other system may be one of the services, which run only on the active server. */
const mayBeService = ({ services }: Profile, host: string): boolean =>
  Object.keys(services).length > 0 && isLoopbackHost(host.replace(/^\[|\]$/g, ''));

/** An error of `URL` would contain the address, which may be a secret. */
const hostOf = (url: string): string => (URL.canParse(url) ? new URL(url).hostname : '');

/** One address is enough, because the standby of another pair keeps its ports closed. */
export async function forwardDestinations(request: Request): Promise<Found> {
  const forward = forwardOf(request);
  if (forward.to.some((address) => mayBeService(request.profile, hostOf(address)))) return { content: '' };
  const failures = await Promise.all(
    forward.to.map((address) => checkReachable({ name: request.name, forward, address })),
  );
  assertNone(failures.includes(null) ? null : failures.map((one) => one?.why).join(', and '));
  const isPair = kindOfForward(forward) === 'amqp';
  const doubts = failures.flatMap((one) =>
    one === null || (isPair && one.isPortClosed === true) ? [] : [one.why],
  );
  return { content: '', doubts };
}

export async function mailServer({ profile, value }: Request): Promise<void> {
  if (!mayBeService(profile, value)) await greetMailServer(profile.mail);
}

export async function mailPassword(request: Request): Promise<Found> {
  const { user, host } = request.profile.mail;
  return { content: (await password(request)).content.trim(), account: `${user} at ${host}` };
}

export async function webhook({ profile, name, value }: Request): Promise<void> {
  if (mayBeService(profile, hostOf(value))) return;
  const ca = await trustedAuthorities(profile.triggers[name]?.webhook.caFile ?? '');
  assertNone((await connectOnce(value, { ca }))?.why);
}

/** Returns true if a service's `up` runs before this is needed. It may mount a disk. */
function followsUp({ profile, section, name }: Request): boolean {
  const services = Object.entries(profile.services);
  const end = section === 'services' ? services.findIndex(([one]) => one === name) : services.length;
  return services.slice(0, end).some(([, { up }]) => up.length > 0);
}

export async function program(request: Request): Promise<void> {
  const why = await whyNotRunnable(request.value);
  const isUnmounted = async (): Promise<boolean> =>
    (await readdir(dirname(request.value)).catch(() => [])).length === 0;
  if (why !== null && !(followsUp(request) && (await isUnmounted()))) throw new Error(why);
}

export async function folder(request: Request): Promise<void> {
  if (!followsUp(request)) assertNone(await whyUnwritable(request.value));
}

export const user: ProbeFunction = async ({ value }) => assertNone(await whyNoUser(value));
