/** The options that `lockstep pub` and `lockstep sub` share, and the client that they describe. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createSecureContext, type ConnectionOptions } from 'node:tls';
import { InvalidArgumentError, Option, type Command } from 'commander';
import { errorText, type ServerName, decodeText } from '../../base/index.ts';
import {
  FailoverClient,
  type FailoverClientEvents,
  type ClientOptions,
  type ServerEndpoint,
} from '../../client/index.ts';
import { authoritiesIn, readPasswordFile } from '../../io/credentials/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';
import { STOP_SIGNALS, onSignals } from '../terminal/signals.ts';
import { eitherServerCommand, profileFile, profileOf, type TargetOptions } from '../target-options.ts';
import { parseDuration } from '../terminal/duration.ts';
import { promptPassword } from '../terminal/password.ts';
import { parseEndpoints, endpointsOf } from './endpoints.ts';

export type ClientFlags = TargetOptions &
  Readonly<{ on: ServerName; qos: 0 | 1 | 2; timeout: number }> &
  Readonly<
    Partial<
      Record<'servers' | 'clientId' | 'user' | 'passwordFile' | 'caFile' | 'certFile' | 'keyFile', string>
    >
  >;

const SUSPECT_MS = 1_500;
/** The first connection is only mentioned if it takes longer than this. */
const SLOW_START_MS = 1_000;
/** The longest text that MQTT can encode. */
const TEXT_BYTES_MAX = 0xffff;

export const clientCommand = (program: Command, name: string, description: string): Command =>
  eitherServerCommand(program, name, description)
    .option(
      '--servers <addresses>',
      'use these servers instead of a profile, for example a:1883,b:1883 or mqtts://a,mqtts://b',
    )
    .addOption(
      new Option('-q, --qos <level>', 'quality of service: 0, 1 or 2').argParser(parseQos).default(1),
    )
    .option('-u, --user <name>', 'user name; asks for the password', mqttText)
    .option('--password-file <file>', 'with --user: file that contains the password')
    .option(
      '--ca-file <file>',
      "authority of the servers' certificates; default: the pair's ca.crt, or the system's",
    )
    .option('--cert-file <file>', 'client certificate')
    .option('--key-file <file>', 'key of the client certificate')
    .option('--timeout <time>', 'give up after this long without a server; 0: never', parseDuration, 60_000)
    // Options of Mosquitto's clients. Without this, `-h <host>` would print the help, send nothing and exit with 0.
    .helpOption('--help')
    .addOption(new Option('-h [host]').hideHelp())
    .addOption(new Option('-p <port>').hideHelp())
    .addOption(new Option('-P <password>').hideHelp())
    .hook('preAction', (_, command) => {
      const { h, p, P } = command.opts<Partial<Record<'h' | 'p' | 'P', string | true>>>();
      if (h === true) command.help();
      if ((h ?? p) !== undefined)
        throw usageError(
          '-h or -p',
          'the profile names the servers. For others, use --servers host:port,host:port',
        );
      if (P !== undefined) throw usageError('-P', 'other users could see the password. Use --password-file');
    });

function parseQos(typed: string): number {
  if (!/^\s*[012]\s*$/.test(typed)) throw new InvalidArgumentError('Use 0, 1 or 2.');
  return Number(typed);
}

export function parseCount(typed: string): number {
  if (!/^\s*0*[1-9]\d{0,14}\s*$/.test(typed)) throw new InvalidArgumentError('Use a whole number from 1.');
  return Number(typed);
}

export function mqttText(typed: string): string {
  if (Buffer.byteLength(typed) > TEXT_BYTES_MAX)
    throw new InvalidArgumentError(`MQTT allows at most ${TEXT_BYTES_MAX} bytes.`);
  return typed;
}

export const usageError = (what: string, why: string): CliError =>
  new CliError('LS_CLI_TEXT', cliErrors.LS_CLI_TEXT(what, why), exitCode('usage'));

/** Reports any failure of `read` as an error in `what`. */
export async function asUsageError<T>(what: string, read: () => T | Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    throw usageError(what, errorText(error));
  }
}

/** Starts a client that reports changes of its connection on standard error. */
export async function startClient(
  command: string,
  flags: ClientFlags,
  { receiveMax, ...events }: Pick<ClientOptions, 'receiveMax'> & Pick<FailoverClientEvents, 'message'>,
): Promise<FailoverClient> {
  const clientId = flags.clientId ?? '';
  const options = {
    endpoints: await endpointsFor(flags),
    user: await userFor(flags),
    clientId: clientId === '' ? `lockstep-${command}-${randomBytes(5).toString('hex')}` : clientId,
    keepsSession: clientId !== '',
    timeoutMs: flags.timeout === 0 ? Infinity : flags.timeout,
  };
  let isQuiet = true;
  const client = new FailoverClient(
    { ...options, receiveMax, suspectMs: SUSPECT_MS },
    {
      ...events,
      connected: ({ name }, isSessionLost) => {
        const lost = isSessionLost ? ' The session had ended, so messages may be missing.' : '';
        if (!isQuiet) console.error(`Connected to ${name}.${lost}`);
      },
      disconnected: ({ name }, why) => {
        isQuiet = false;
        console.error(`Disconnected from ${name}: ${why}.`);
      },
    },
  );
  setTimeout(() => {
    if (client.hadSession !== null) return;
    isQuiet = false;
    console.error(`Waiting for an active server (${client.whyNotConnected ?? ''}).`);
  }, SLOW_START_MS).unref();
  return client;
}

/** Fulfils at Ctrl-C. A second one ends the process. */
export const waitForInterrupt = (): Promise<void> =>
  new Promise((resolve) =>
    onSignals(
      STOP_SIGNALS,
      () => resolve(),
      () => process.exit(exitCode('interrupted')),
    ),
  );

async function endpointsFor(flags: ClientFlags): Promise<ServerEndpoint[]> {
  const { servers, caFile, certFile, keyFile } = flags;
  const wantsTls = (caFile ?? certFile ?? keyFile) !== undefined;
  const endpoints =
    servers === undefined
      ? await endpointsInProfile(flags, wantsTls)
      : await tlsFor(flags, caFile ?? '').then((tls) =>
          asUsageError('--servers', () => parseEndpoints(servers, tls)),
        );
  const plain = endpoints.find(({ tls }) => tls === null);
  if (wantsTls && plain !== undefined)
    throw usageError(
      'the options for TLS',
      `${plain.name} is not encrypted. Enable listeners.mqtts, or use --servers mqtts://…`,
    );
  return endpoints;
}

type EndpointFlags = TargetOptions & Pick<ClientFlags, 'on' | 'caFile' | 'certFile' | 'keyFile'>;

export async function endpointsInProfile(flags: EndpointFlags, wantsTls: boolean): Promise<ServerEndpoint[]> {
  const profile = await profileOf(flags.on, flags, 'look');
  const ofPair = join(dirname(profileFile(flags.on, flags)), '..', 'ca.crt');
  const caFile = flags.caFile ?? (existsSync(ofPair) ? ofPair : '');
  const tls = wantsTls || !profile.listeners.mqtt.enabled ? await tlsFor(flags, caFile) : {};
  const endpoints = endpointsOf(profile, tls, wantsTls);
  if (endpoints === null)
    throw usageError('the profile', 'neither listeners.mqtt nor listeners.mqtts is enabled');
  return endpoints;
}

async function tlsFor({ certFile, keyFile }: EndpointFlags, caFile: string): Promise<ConnectionOptions> {
  const ca = await asUsageError('--ca-file', () => authoritiesIn(caFile));
  if (certFile === undefined && keyFile === undefined) return { ca };
  return asUsageError('the client certificate', async () => {
    if (certFile === undefined) throw new Error('--key-file needs --cert-file');
    const [cert, key] = await Promise.all(
      [certFile, keyFile ?? certFile].map(async (file) => decodeText(await readFile(file))),
    );
    return { secureContext: createSecureContext({ ca, cert, key }) };
  });
}

async function userFor({ user: name, passwordFile: file }: ClientFlags): Promise<ClientOptions['user']> {
  if (name === undefined && file !== undefined) throw usageError('--password-file', 'it needs --user');
  if (name === undefined) return null;
  const password =
    file === undefined
      ? await promptPassword(name)
      : await asUsageError('--password-file', async () => mqttText(await readPasswordFile(file)));
  return { name, password };
}
