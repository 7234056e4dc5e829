/**
 * Plans a new pair from a few answers: the profiles of both servers, the environment of each machine, and
 * newly generated secrets. Both machines write their files from a `PairSeed`. The other machine gets its
 * own as a file that the operator copies there. Nothing is written here.
 */
import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import * as z from 'zod';
import { otherServer, SERVERS, byJmsProtocol, type ServerName } from '../base/index.ts';
import { isLoopbackHost, SHORT_TIMEOUTS, shortProfileText, type Profile } from '../profile/index.ts';
import {
  newAuthority,
  serverCertificate,
  type IssuedCertificate,
  USUAL_CHOICES,
  type CertificateChoices,
} from '../io/certificates/index.ts';
import { setupErrors, SetupError } from './errors.ts';
import { floatingIn } from './floating-address.ts';
import { PORT_OFFSET_MAX, portsAt, chosenListeners } from './free-ports.ts';
import { mergedValues, type ProfileValues } from './profile-values.ts';
import { FLAGS, lockFileIn, PAIR_NAME, type Answers } from './questions.ts';

const issued = z.strictObject({ certificate: z.string(), key: z.string() });
const pairSeedSchema = z.strictObject({
  /** The server of the machine that this is for. */
  server: z.enum(SERVERS),
  answers: z.strictObject({
    ...(Object.fromEntries(FLAGS.map((flag) => [flag, z.string()])) as Record<keyof Answers, z.ZodString>),
    witness: z.string().optional(),
    floating: z.string().optional(),
    timeouts: z
      .string()
      .regex(/^short$/)
      .optional(),
    ...byJmsProtocol(() => z.string().regex(/^yes$/).optional()),
    away: z
      .string()
      .regex(/^\d+ [a-z]+$/)
      .optional(),
  }),
  secret: z.string(),
  /** Added to each default port. Absent if it is 0. */
  portOffset: z.number().int().min(0).max(PORT_OFFSET_MAX).optional(),
  /** Null if clients don't use TLS. `own`: this server's certificate. */
  tls: z.strictObject({ authority: z.string(), own: issued }).nullable(),
});
export type PairSeed = Readonly<z.infer<typeof pairSeedSchema>>;

/**
 * Returns the `PairSeed` of each machine. `authority`: null without TLS. Its key is in neither, because it must
 * travel encrypted.
 */
export function newPair(
  answers: Answers,
  portOffset = 0,
  chosen: Partial<CertificateChoices> = {},
): Readonly<{ for: Record<ServerName, PairSeed>; authority: IssuedCertificate | null }> {
  const { name, clients, primary, secondary } = answers;
  const floating = floatingIn(answers.floating).map(({ address }) => address);
  const hosts = certificateHosts(clients.split(' '), [primary, secondary, ...floating]);
  const secret = randomBytes(24).toString('base64url');
  const choices = { ...USUAL_CHOICES, ...chosen };
  const authority = answers.tls === 'yes' ? newAuthority(`${name} servers`, choices.keyType) : null;
  const of = (server: ServerName): PairSeed => ({
    server,
    answers,
    secret,
    ...(portOffset === 0 ? {} : { portOffset }),
    tls:
      authority === null
        ? null
        : {
            authority: authority.certificate,
            own: serverCertificate(authority, `${name} ${server}`, hosts, choices),
          },
  });
  return { for: { primary: of('primary'), secondary: of('secondary') }, authority };
}

/**
 * Returns the hosts for a certificate: clients use the first list, and operators use the second for the admin
 * port.
 */
export const certificateHosts = (clients: readonly string[], servers: readonly string[]): string[] => [
  ...new Set([...clients, ...servers]),
];

/** `mode`: the file's permissions. */
export type PlannedFile = Readonly<{ path: string; text: string; mode: number }>;
export type PairDirectories = Readonly<{ directory: string; home: string }>;

export const SECRET = 0o600;
export const OPEN = 0o644;

/**
 * Returns all files for one machine. server.env is the last, because it makes the machine a member of the
 * pair. `floating`: the floating addresses with this machine's interfaces.
 */
export function filesFor(
  seed: PairSeed,
  { directory, home }: PairDirectories,
  floating = seed.answers.floating,
): PlannedFile[] {
  const { server, answers, tls } = seed;
  const here = { ...seed, answers: { ...answers, floating } };
  const profiles = SERVERS.map((name) => ({
    path: join(directory, name, 'peer.yaml'),
    text: shortProfileText(
      `Profile of the ${name} in the pair ${answers.name}. Both machines have the profiles of both servers, so that every command works on either machine.`,
      mergedValues(
        profileOf(name, name === server ? here : seed, directory),
        portValues(seed.portOffset ?? 0),
      ),
    ),
    mode: SECRET,
  }));
  const certificates =
    tls === null
      ? []
      : [
          ...certificateFiles(certificatePaths(server, directory), tls.own),
          { path: join(directory, 'ca.crt'), text: tls.authority, mode: OPEN },
        ];
  return [...profiles, ...certificates, serverEnvFile(server, { directory, home })];
}

type CertificatePaths = Pick<Profile['tls'], 'certificateFile' | 'keyFile'>;
const certificatePaths = (server: ServerName, directory: string): CertificatePaths => ({
  certificateFile: join(directory, server, 'server.crt'),
  keyFile: join(directory, server, 'server.key'),
});

export const certificateFiles = (
  { certificateFile, keyFile }: CertificatePaths,
  { certificate, key }: IssuedCertificate,
): PlannedFile[] => [
  { path: certificateFile, text: certificate, mode: OPEN },
  { path: keyFile, text: key, mode: SECRET },
];

export const serverEnvFile = (server: ServerName, { directory, home }: PairDirectories): PlannedFile => ({
  path: join(directory, 'server.env'),
  mode: OPEN,
  text: [
    '# The server on this machine, and the directories of its profiles and data. The service and every lockstep command read this file.',
    `LOCKSTEP_SERVER=${server}`,
    `LOCKSTEP_PROFILE="${directory}"`,
    `LOCKSTEP_HOME="${home}"`,
    '',
  ].join('\n'),
});

/** Returns only values that were asked for or differ from the defaults. */
function profileOf(
  server: ServerName,
  { answers, secret, tls, portOffset }: PairSeed,
  directory: string,
): ProfileValues {
  const [clients, others] = clientHosts(server, answers);
  const [, gatewayHost = '', gatewayPort = ''] = /^\[?(.+?)\]?:(\d+)$/.exec(answers.gateway) ?? [];
  const other = answers[otherServer(server)];
  const floating = floatingIn(answers.floating);
  const host = listeningHost(
    clients,
    floating.map(({ address }) => address),
  );
  const addresses = floating.map(
    (one, n) =>
      [
        n === 0 ? 'site' : `site-${n + 1}`,
        { address: `${one.address}/${one.prefix}`, interface: one.interface },
      ] as const,
  );
  return {
    server,
    pair: { name: answers.name, secret },
    peer: { host: other, ...(others === other ? {} : { clientHost: others }) },
    // Both servers are new, so neither will meet one that can't encrypt.
    backchannel: { host: answers[server], tls: 'required' },
    lock:
      answers.witness === undefined
        ? { file: lockFileIn(answers.share, answers.name) }
        : { kind: 'witness', at: answers.witness },
    ...(answers.gateway === '' ? {} : { gateway: { host: gatewayHost, port: Number(gatewayPort) } }),
    ...(answers.timeouts === 'short' ? { timing: SHORT_TIMEOUTS } : {}),
    ...(addresses.length === 0 ? {} : { addresses: Object.fromEntries(addresses) }),
    store: { path: `${server}/store` },
    listeners: {
      ...(tls === null ? { mqtt: { host } } : { mqtt: { enabled: false }, mqtts: { enabled: true, host } }),
      ...Object.fromEntries(
        chosenListeners(answers, tls !== null).map((kind) => [kind, { enabled: true, host }]),
      ),
    },
    ...(tls === null ? {} : { tls: certificatePaths(server, directory) }),
    ...(answers.away === undefined ? {} : { mqtt: { sessionExpiryMax: answers.away } }),
    // TLS protects the password, and clients with Cyrus SASL would choose SCRAM and fail.
    ...(tls !== null && answers.amqp === 'yes' ? { amqp: { saslMechanisms: 'PLAIN' } } : {}),
    access: { anonymous: 'deny' },
    admin: { host: answers[server], tls: 'required' },
    // Two servers on one machine can't share a web port that the profile names.
    ...(isLoopbackHost(host) && portOffset === undefined ? {} : { web: { host } }),
  };
}

/** Includes the listeners that are off, so that they have free ports when they are turned on. */
function portValues(offset: number): ProfileValues {
  if (offset === 0) return {};
  const { backchannel, admin, web, ...listeners } = portsAt(offset);
  const { mqtt, mqtts, ws, wss } = listeners;
  return {
    peer: {
      port: backchannel,
      clientPort: mqtt,
      clientMqttsPort: mqtts,
      clientWsPort: ws,
      clientWssPort: wss,
      adminPort: admin,
      webPort: web,
    },
    backchannel: { port: backchannel },
    listeners: Object.fromEntries(Object.entries(listeners).map(([kind, port]) => [kind, { port }])),
    admin: { port: admin },
    web: { port: web },
  };
}

/** Returns the addresses under which clients reach this server and the other one. */
export function clientHosts(server: ServerName, { clients }: Answers): [string, string] {
  const [first = '', second = ''] = clients.split(' ');
  return server === 'primary' ? [first, second] : [second, first];
}

/**
 * Listens on all addresses, because clients may use several networks. Only a pair on a single machine has to
 * share its ports.
 */
const listeningHost = (client: string, floating: readonly string[]): string =>
  isLoopbackHost(client) ? client : [client, ...floating].some((host) => isIP(host) === 6) ? '::' : '0.0.0.0';

/** Returns the text of the file to copy to the other machine. */
export const seedFileText = (seed: PairSeed): string =>
  `# For the ${seed.server} of the pair ${seed.answers.name}. This file contains the pair's secret. On that machine, run lockstep init --from <this file>, then delete the file.\n${stringify(seed, { lineWidth: 0 })}`;

export function parseSeedFile(file: string, text: string): PairSeed {
  try {
    // The file has no empty lines, but programs that copy text may have added some.
    const found = pairSeedSchema.parse(parse(text.replaceAll(/\n\s*\n/g, '\n')));
    // The name is also used for a directory.
    if (!PAIR_NAME.test(found.answers.name)) throw new Error('not a name');
    if (!hasValidCertificates(found)) throw new Error('an incomplete certificate or key');
    return found;
  } catch {
    const why = 'is not the complete file that `lockstep init` wrote for the other machine';
    throw new SetupError('LS_SETUP_FILE', setupErrors.LS_SETUP_FILE(file, why));
  }
}

function hasValidCertificates({ answers, tls }: PairSeed): boolean {
  if (tls === null) return answers.tls !== 'yes';
  const { certificate, key } = tls.own;
  return (
    new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key)) &&
    new X509Certificate(tls.authority).ca
  );
}
