/** Creates profiles and a file of users and rules from the configuration of another broker. Changes nothing else. */
import { join, resolve } from 'node:path';
import type { Command } from 'commander';
import {
  profileSizeText,
  JMS_PROTOCOLS,
  errorText,
  pluralText,
  SERVERS,
  shellQuote,
  type ServerName,
} from '../../base/index.ts';
import { readTextFile, parseYaml, put, type Profile } from '../../profile/index.ts';
import {
  accessText,
  setupErrors,
  SetupError,
  importActiveMq,
  importedProfileText,
  importMosquittoConf,
  importRabbitMq,
  writeNewFiles,
  type ImportedBroker,
} from '../../setup/index.ts';
import { otherShippedProfile } from '../lifecycle/trial.ts';
import { profileFile, savedProfileOf, withProfiles, type TargetOptions } from '../target-options.ts';

type ImportOptions = TargetOptions & Readonly<{ directory: string }>;

export function addImportCommand(program: Command): void {
  const all = program.command('import').description('import the configuration of another broker');
  const add = (broker: string, source: string, argument: string): Command =>
    withProfiles(
      all
        .command(broker)
        .description(`create profiles and a file of users and rules from ${source}`)
        .argument('<conf>', argument),
    ).option('--directory <path>', 'directory for the new files', `from-${broker}`);
  add(
    'activemq',
    'an activemq.xml',
    'path of the file or its directory, for example /opt/activemq/conf',
  ).action(fromActiveMq);
  add('mosquitto', 'a mosquitto.conf', 'path of the file, for example /etc/mosquitto/mosquitto.conf').action(
    fromMosquitto,
  );
  add(
    'rabbitmq',
    'a definitions.json',
    'path of the file that rabbitmqctl export_definitions has written',
  ).action(fromRabbitMq);
}

async function fromRabbitMq(conf: string, options: ImportOptions): Promise<void> {
  const profile = await savedProfileOf('primary', { ...options, set: [] });
  const directory = resolve(options.directory);
  const { declarations, notes, ...imported } = await importRabbitMq(resolve(conf), profile);
  const path = join(directory, 'exchanges.json');
  const lists = Object.entries(declarations).map(
    ([kind, items]) => `  "${kind}": [${items.map((item) => `\n    ${JSON.stringify(item)}`).join(',')}\n  ]`,
  );
  const { exchanges, queues, bindings } = declarations;
  await writeImport(imported, options, {
    broker: 'RabbitMQ',
    conf,
    files: [{ path, text: `{\n${lists.join(',\n')}\n}\n` }],
    notes: notes.map(({ where, text }) => `${where}: ${text}`),
    remarks: ['The definitions have no listeners, certificates, limits or messages.'],
    lastSteps: [
      `Then add ${pluralText(exchanges.length, 'exchange')}, ${pluralText(queues.length, 'queue')} and ${pluralText(bindings.length, 'binding')}:`,
      `  lockstep exchange add ${shellQuote(path)} --profile ${shellQuote(directory)}`,
    ],
  });
}

async function fromActiveMq(conf: string, options: ImportOptions): Promise<void> {
  const profile = await savedProfileOf('primary', { ...options, set: [] });
  const directory = resolve(options.directory);
  const { files, moveFile, report, ...imported } = await importActiveMq(resolve(conf), {
    directory,
    hasCertificate: profile.tls.certificateFile !== '',
    profile,
    environment: process.env,
  });
  const reportFile = { path: join(directory, 'report.txt'), text: report.whole };
  await writeImport(imported, options, {
    broker: 'ActiveMQ',
    conf,
    files: [...files, reportFile, { path: join(directory, 'move.yaml'), text: moveFile }],
    notes: report.differences,
    remarks: [
      `${reportFile.path} also lists what was translated, and what is not needed.`,
      `For lockstep move, add the URLs and logins to ${join(directory, 'move.yaml')}.`,
      ...(files.length === 0
        ? []
        : [`Both machines need these files at the same path: ${files.map(({ path }) => path).join(', ')}`]),
    ],
  });
}

/** What applies if the import has not set this key of the section mqtt. */
const mosquittoDefaults = ({ packetSizeMax, queueWhenFull }: Profile['mqtt']) => ({
  packetSizeMax: `Mosquitto accepted messages of any size. The pair accepts up to ${profileSizeText(packetSizeMax)}; to change this, set mqtt.packetSizeMax.`,
  queueWhenFull: `The file sets no limit for a client's queue, so the import has added none. The pair keeps queued messages on its disks, and ${queueWhenFull === 'refuse' ? 'refuses new ones' : 'drops the oldest ones'} when there is no space.`,
});

async function fromMosquitto(conf: string, options: ImportOptions): Promise<void> {
  const imported = await importMosquittoConf(resolve(conf)).catch((error: unknown) => {
    throw new SetupError('LS_SETUP_MOSQUITTO', setupErrors.LS_SETUP_MOSQUITTO(errorText(error)));
  });
  const { mqtt } = await savedProfileOf('primary', { ...options, set: [] });
  await writeImport(imported, options, {
    broker: 'Mosquitto',
    conf,
    files: [],
    notes: imported.notes.map(({ where, text }) => `${where}: ${text}`),
    remarks: [
      ...Object.entries(mosquittoDefaults(mqtt)).flatMap(([key, text]) =>
        imported.sections['mqtt']?.[key] === undefined ? [text] : [],
      ),
      ...(imported.access.rules.length > 0 && mqtt.whenDenied === 'disconnect'
        ? [
            'Mosquitto acknowledged and dropped the messages of MQTT 3.1.1 that its rules denied. The pair disconnects such a client, which keeps the message; to change this, set mqtt.whenDenied to drop.',
          ]
        : []),
    ],
  });
}

/** `files`: written besides the profiles and the users. `notes` are printed before the result, and `remarks` after it. */
type Origin = Readonly<{
  broker: string;
  conf: string;
  files: readonly Readonly<{ path: string; text: string }>[];
  notes: readonly string[];
  remarks: readonly string[];
  lastSteps?: readonly string[];
}>;

async function writeImport(
  imported: ImportedBroker,
  options: ImportOptions,
  { broker, conf, files, notes, remarks, lastSteps = [] }: Origin,
): Promise<void> {
  const directory = resolve(options.directory);
  const profiles = await Promise.all(
    SERVERS.map(async (server) => ({
      path: join(directory, server, 'peer.yaml'),
      text: importedProfileText(server, await valuesOf(server, options), imported, broker),
    })),
  );
  const access = join(directory, 'access.yaml');
  const add = `lockstep access add ${shellQuote(access)} --profile ${shellQuote(directory)}`;
  const head = [`Users and rules from ${conf}. To add them to the pair once it is running: ${add}`];
  const all = [...profiles, { path: access, text: accessText(imported.access, head) }, ...files];
  await writeNewFiles(
    all.map((file) => ({ ...file, mode: 0o600 })),
    { directory, home: directory },
  );
  const { users, rules } = imported.access;
  console.log(
    [
      ...notes,
      ...(notes.length === 0 ? [] : ['']),
      `Created the profiles of both servers in ${directory}, with ${pluralText(users.length, 'user')} and ${pluralText(rules.length, 'rule')}.`,
      ...remarks,
      `Check the profiles:  lockstep profiles check --profile ${shellQuote(directory)}`,
      'Start both servers with them, then add the users and rules:',
      `  ${add}`,
      ...lastSteps,
    ].join('\n'),
  );
}

/** Returns the values of a valid profile as they are written, to which the import adds its own. */
async function valuesOf(server: ServerName, options: TargetOptions): Promise<Record<string, unknown>> {
  await savedProfileOf(server, { ...options, set: [] });
  const { tree } = parseYaml(await readTextFile(profileFile(server, options)), '`server: primary`');
  const values = { ...Object(tree) } as Record<string, unknown>; // The profile has just been loaded.
  // A trial has every protocol, but the new pair must get only those of the other broker.
  const unwanted = otherShippedProfile(options.profile) === null ? [] : JMS_PROTOCOLS;
  for (const listener of unwanted) put(values, ['listeners', listener, 'enabled'], false);
  return values;
}
