/** Lists the next steps after `lockstep init`, with the names of this pair. */
import { basename, join } from 'node:path';
import {
  addInstanceToHints,
  otherServer,
  LISTENER_KINDS,
  PROTOCOLS,
  type ListenerKind,
} from '../../base/index.ts';
import { hostAndPortText, witnessAddress, WITNESS_PORT, type Profile } from '../../profile/index.ts';
import {
  clientHosts,
  floatingIn,
  WITNESS_FILE,
  portsAt,
  chosenListeners,
  type PairSeed,
} from '../../setup/index.ts';
import type { NewInstance } from './instance-planner.ts';

/** The lines of one step. */
type Step = readonly string[];

/** `start`: the command that starts a server. */
export function stepsAfterInit(
  seed: PairSeed,
  newInstance: NewInstance,
  seedFile: string,
  start: string,
): string[] {
  const { server, answers } = seed;
  return [
    '',
    ...numberedSteps(seed, newInstance, [
      [
        `Copy ${seedFile}`,
        `to the other machine, ${answers[otherServer(server)]}, and run there:`,
        `  lockstep init --from ${basename(seedFile)}`,
        "Then delete it on both machines, because it contains the pair's secret.",
      ],
      ...(answers.witness === undefined
        ? []
        : [
            witnessStep(
              join(newInstance.directory, WITNESS_FILE),
              answers.witness,
              newInstance.instance === undefined,
            ),
          ]),
      ...startSteps(seed, newInstance, start),
    ]),
  ];
}

/** `floating`: the floating addresses with this machine's interfaces. */
type Joined = Readonly<{ seedFile: string; floating: string | undefined }>;

export function stepsAfterJoin(
  seed: PairSeed,
  newInstance: NewInstance,
  { seedFile, floating }: Joined,
  start: string,
): string[] {
  const { witness } = seed.answers;
  return numberedSteps(seed, newInstance, [
    [`Delete ${seedFile} here and on the other machine, because it contains the pair's secret.`],
    ...(witness === undefined
      ? []
      : [[`Set up the witness at ${witness}, following the steps printed on the other machine.`]]),
    ...(floating === seed.answers.floating
      ? []
      : [
          [
            `This machine's interface has another name: ${floating}.`,
            `On the other machine, correct "interface" in ${join(newInstance.directory, seed.server, 'peer.yaml')},`,
            "which is its copy of this server's profile.",
          ],
        ]),
    ...startSteps(seed, newInstance, start),
  ]);
}

/** `missing`: paths that the profile names, and that this machine does not have. */
export function stepsAfterReplacement(
  { server, kind, addresses, services, triggers }: Profile,
  { directory, instance }: NewInstance,
  { file, missing }: Readonly<{ file: string; missing: readonly string[] }>,
  start: string,
): string[] {
  const hasPrograms =
    Object.keys(services).length > 0 || Object.values(triggers).some(({ script }) => script.length > 0);
  const flag = kind === 'enterprise' ? ' --kind enterprise' : '';
  const steps = [
    [`Delete ${file} here and on the other machine, because it contains the pair's secret.`],
    missing.length === 0
      ? []
      : ['Provide these files, which the profile names:', ...missing.map((one) => `  ${one}`)],
    hasPrograms ? ['Install the programs that the services and triggers of the profile run.'] : [],
    Object.keys(addresses).length === 0
      ? []
      : permissionStep(instance, start.startsWith('systemctl'), 'this machine'),
    [
      `Start the server, which copies everything from the ${otherServer(server)}:   ${flag === '' ? start : `lockstep serve${flag}`}`,
    ],
    [`Wait until the pair is protected:   lockstep wait protected --for 1h${flag}`],
    [`Check both machines:   lockstep doctor${flag}`],
  ].filter((step) => step.length > 0);
  return [
    `This machine is the new ${server}. Its files are in ${directory}.`,
    '',
    ...numbered(steps, instance),
  ];
}

/** `at`: the address of the witness. `isNew`: false if it may already be running for another pair. */
function witnessStep(file: string, at: string, isNew: boolean): Step {
  const { host, port } = witnessAddress({ at });
  const isDefaultPort = port === WITNESS_PORT;
  return [
    `Copy ${file}`,
    `to the witness, ${host}. Install Lockstep there${isNew ? '' : ' if it is missing'}, and run as root:`,
    `  lockstep witness add ${basename(file)}`,
    ...(isDefaultPort ? [] : [`  echo LOCKSTEP_WITNESS_PORT=${port} >/etc/lockstep/witness.env`]),
    '  systemctl enable --now lockstep-witness',
    `Without a package, start it with: lockstep witness serve${isDefaultPort ? '' : ` --port ${port}`}`,
    `Both servers must reach its port ${port}. Then delete the file on both machines.`,
  ];
}

/** `isService`: the server runs as a systemd service. */
function permissionStep(instance: string | undefined, isService: boolean, on = 'both machines'): Step {
  const tools = '  apt-get install -y iproute2 iputils-arping';
  const line = 'AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW';
  if (!isService)
    return [
      `On ${on}, install ip and arping for the floating address. On Debian:`,
      tools,
      'The server needs permission to set the address. Run it as root, or add this',
      'to the section [Service] of its systemd unit:',
      `  ${line}`,
    ];
  const directory = `/etc/systemd/system/lockstep${instance === undefined ? '' : `@${instance}`}.service.d`;
  return [
    `On ${on}, let the server set the floating address. Run as root:`,
    `  mkdir -p ${directory}`,
    `  printf '[Service]\\n${line}\\n' >${directory}/floating.conf`,
    '  systemctl daemon-reload',
    tools,
    'With RPM packages, the last command is: dnf install -y iproute iputils',
  ];
}

const numberedSteps = (
  seed: PairSeed,
  { directory, instance }: NewInstance,
  steps: readonly Step[],
): string[] => [
  `This machine is the ${seed.server}. Its files are in ${directory}.`,
  ...instanceNotes(seed, instance),
  '',
  ...numbered(steps, instance),
];

const numbered = (steps: readonly Step[], instance: string | undefined): string[] =>
  steps
    .flatMap((lines, n) => lines.map((line, at) => `${at === 0 ? `${n + 1}.` : '  '} ${line}`))
    .map((line) => addInstanceToHints(instance, line));

/** Shows what was chosen without a question, if either machine may have other pairs. */
function instanceNotes({ answers, portOffset = 0, tls }: PairSeed, instance: string | undefined): string[] {
  if (portOffset === 0 && instance === undefined) return [];
  const { mqtt, mqtts, backchannel, admin, web } = portsAt(portOffset);
  return [
    `Servers: primary ${answers.primary}, secondary ${answers.secondary}. ${answers.witness === undefined ? `Share: ${answers.share}` : `Witness: ${answers.witness}`}.`,
    `Ports: clients ${tls === null ? mqtt : mqtts}, backchannel ${backchannel}, admin ${admin}, web console ${web}.`,
    instance === undefined
      ? `${answers.name} is the first pair of this machine, so commands here need no --pair.`
      : `Commands for this pair need --pair ${instance}. To see all pairs, run lockstep pairs.`,
  ];
}

function startSteps(seed: PairSeed, { directory, instance }: NewInstance, start: string): Step[] {
  const { server, answers, tls, portOffset = 0 } = seed;
  const { mqtt, mqtts } = portsAt(portOffset);
  const floating = floatingIn(answers.floating).map(({ address }) => address);
  const client = floating[0] ?? clientHosts(server, answers)[0];
  const how =
    tls === null
      ? `-h ${client}${portOffset === 0 ? '' : ` -p ${mqtt}`}`
      : `-h ${client} -p ${mqtts} --cafile ca.crt`;
  const urlStep = (kind: ListenerKind): Step => {
    const { protocol, scheme } = LISTENER_KINDS[kind];
    const { title, page, failoverUrl } = PROTOCOLS[protocol];
    const hosts = floating[0] === undefined ? answers.clients.split(' ') : [floating[0]];
    const urls = hosts.map(
      (host) => `${scheme}://${hostAndPortText({ host, port: portsAt(portOffset)[kind] })}`,
    );
    return [`Tell ${title} programs where to connect (${page}):`, `  ${failoverUrl(urls)}`];
  };
  return [
    ...(floating.length === 0 ? [] : [permissionStep(instance, start.startsWith('systemctl'))]),
    portOffset === 0 && instance === undefined
      ? [`Start both servers, in any order:   ${start}`]
      : [
          `Start the server on this machine:   ${start}`,
          'On the other machine, use the command that init shows there.',
        ],
    ['Wait until the pair is protected:   lockstep status'],
    [
      'Add a user, so that clients can connect. It applies to both servers:',
      '  lockstep user add ann',
      `  mosquitto_sub ${how} -u ann -P <password> -t 'try/#'`,
      ...(tls === null ? [] : [`Clients need ${directory}/ca.crt to check the servers. It is not secret.`]),
    ],
    ...chosenListeners(answers, tls !== null).map(urlStep),
    ...(answers.timeouts === undefined
      ? []
      : [['After a week, check that the short timeouts suit these machines:   lockstep doctor']]),
    ['See both servers in a browser, with the link from:   lockstep web'],
  ];
}
