/**
 * Options for services: programs that run only on the active server. Profile section `services`. Lockstep runs
 * only the programs in the profile.
 */
import {
  choice,
  count,
  flag,
  list,
  milliseconds,
  named,
  path,
  text,
  type Options,
  type ValuesOf,
} from '../../../base/index.ts';

const HOUR_MS = 3_600_000;
const ARGUMENT_LIMITS = { countMax: 100 };
const NO_SHELL =
  "Write the program's full path, then its arguments. They are passed as written, without a shell.";

const serviceOption = {
  command: list(
    'a word',
    `Program to run. ${NO_SHELL} If it exits with 0, its work is done, and it runs again after the next takeover. Otherwise it is restarted.`,
    ARGUMENT_LIMITS,
  ),
  folder: path(
    '',
    'Directory from which the service processes files, one at a time: the command gets the path of each file as its last argument, or the content is published to `topic`. Processed files are moved to the subdirectory `done`. Empty: none.',
    { isEmptyAllowed: true },
  ),
  topic: text(
    '',
    'Topic below which the content of each file in `folder` is published with QoS 1, for example scans/new/page.pdf for scans/new. Empty: the command gets the files.',
    { isEmptyAllowed: true },
  ),
  settleTime: milliseconds(5_000, 'Time for which a file must stay unchanged before it is processed.', {
    min: 0,
    max: HOUR_MS,
  }),
  up: list(
    'a word',
    `Command to run when this server becomes active, for example to mount a disk. Use it instead of \`command\`. ${NO_SHELL}`,
    ARGUMENT_LIMITS,
  ),
  down: list('a word', `Command that undoes \`up\`. ${NO_SHELL}`, ARGUMENT_LIMITS),
  run: choice(
    'active',
    ['active', 'one'] as const,
    'Server on which the service runs. active: the active server. one: the first server of the registry that takes it; it stays there as long as that server can run it.',
  ),
  user: text('', "System user that runs the service. Empty: the server's own user.", {
    isEmptyAllowed: true,
  }),
  needs: list(
    'the name of a repository or a service',
    'Repositories and services that this service needs. It starts only when all files of these repositories are present and these services are running. It stops before they do, even if only they are stopped or restarted. A service listed here must come earlier in the profile.',
    { countMax: 32 },
  ),
  whenChanged: choice(
    'nothing',
    ['nothing', 'restart'] as const,
    'Action when files of a repository in `needs` have changed. restart: the service is restarted once, when all new files are present.',
  ),
  autostart: flag(
    true,
    'Automatic start. With false, the service starts only with `lockstep service start`.',
  ),
  stopTimeout: milliseconds(
    10_000,
    'Timeout for the program to exit after SIGTERM, or for `down` to finish. After that, it is killed.',
    { min: 0, max: HOUR_MS },
  ),
  check: list(
    'a word',
    `Health check: exit code 0 means that the service is healthy. ${NO_SHELL} Empty: none.`,
    ARGUMENT_LIMITS,
  ),
  checkInterval: milliseconds(30_000, 'Interval between health checks.', { min: 100, max: HOUR_MS }),
  checkTimeout: milliseconds(10_000, 'Timeout for a health check.', { min: 100, max: HOUR_MS }),
  checkFailures: count(
    3,
    'Number of consecutive failed health checks after which the service is restarted.',
    {
      min: 1,
      max: 1_000,
    },
  ),
  restartsMax: count(
    3,
    'Maximum number of restarts within restartPeriod. After that, the service stays off until an operator starts it or the other server becomes active.',
    { min: 0, max: 1_000 },
  ),
  restartPeriod: milliseconds(600_000, 'Period for restartsMax.', { min: 1_000, max: 24 * HOUR_MS }),
  whenFailed: choice(
    'nothing',
    ['nothing', 'switchover'] as const,
    'Action when the service has failed more than restartsMax times. switchover: the pair switches over once, unless the service has also failed on the other server.',
  ),
} as const;

export const servicesOption = named(
  serviceOption,
  'Programs that run on only one server, usually the active one. They start in this order. docs/features/services.md has examples.',
  { relation: 'same', countMax: 64 },
);

export const serviceTimeOptions = {
  serviceLease: milliseconds(
    0,
    'Time for which services keep running on a server that can reach neither the other server nor the share or witness, for example because it is frozen. The other server starts them 2 s later. 0: calculated from the other times.',
    { min: 0, max: HOUR_MS, relation: 'same' },
  ),
} as const;

export type ServiceOptions = ValuesOf<typeof serviceOption>;
export type ServiceDefinitions = ValuesOf<typeof servicesOption>;

type Times = Options<typeof serviceTimeOptions> &
  Readonly<{ peerTimeout: number; activeLockReacquisitionInterval: number }>;

/**
 * The active server detects and records the loss of the standby within this time. Services must keep running
 * meanwhile.
 */
const leaseMsMin = ({ peerTimeout, activeLockReacquisitionInterval }: Times): number =>
  peerTimeout + activeLockReacquisitionInterval + 1_000;

export const serviceLeaseMs = (times: Times): number => times.serviceLease || leaseMsMin(times) + 1_000;

/** `path`: from the top of the profile. */
export type ServiceIssue = Readonly<{ path: readonly string[]; found?: unknown; wanted: string }>;

/** Checks that the options of the services are consistent. */
export function checkServices(
  services: ServiceDefinitions,
  times: Times,
  repositories: readonly string[],
): ServiceIssue[] {
  const names = Object.keys(services);
  const least = leaseMsMin(times);
  const isShort = names.length > 0 && times.serviceLease > 0 && times.serviceLease < least;
  return [
    ...(isShort
      ? [
          {
            path: ['timing', 'serviceLease'],
            found: times.serviceLease,
            wanted: `0, or at least peerTimeout + activeLockReacquisitionInterval + 1 s (${least} ms), so that services keep running when the other server fails`,
          },
        ]
      : []),
    ...Object.entries(services).flatMap(([name, service]) =>
      [...keyIssues(service), ...dependencyIssues(name, services, repositories)].map((issue) => ({
        ...issue,
        path: ['services', name, ...issue.path],
      })),
    ),
  ];
}

function dependencyIssues(
  name: string,
  services: ServiceDefinitions,
  repositories: readonly string[],
): ServiceIssue[] {
  const follows = (one: string): boolean => services[one]?.run === 'active';
  const names = Object.keys(services);
  const earlier = follows(name) ? names.slice(0, names.indexOf(name)).filter(follows) : [];
  return (services[name]?.needs ?? [])
    .filter((needed) => !repositories.includes(needed) && !earlier.includes(needed))
    .map((found) => ({
      path: ['needs'],
      found,
      wanted:
        'names of repositories in this profile, or of services above this one (both with `run: active`)',
    }));
}

/**
 * Returns the services without the repositories in `needs`. If a repository and a service have the same name, it
 * means the repository.
 */
export const withoutRepositories = (
  services: ServiceDefinitions,
  repositories: readonly string[],
): ServiceDefinitions =>
  Object.fromEntries(
    Object.entries(services).map(([name, service]) => [
      name,
      { ...service, needs: service.needs.filter((needed) => !repositories.includes(needed)) },
    ]),
  );

function keyIssues(service: ServiceOptions): ServiceIssue[] {
  const issues: ServiceIssue[] = [];
  for (const key of ['command', 'up', 'down', 'check'] as const) {
    const [program] = service[key];
    if (program !== undefined && !program.startsWith('/'))
      issues.push({ path: [key], found: program, wanted: 'the full path of a program, then its arguments' });
  }
  if (service.command.length > 0 && service.up.length + service.down.length > 0)
    issues.push({
      path: ['up'],
      wanted: 'no `up` or `down` together with a command. Use a separate service before this one',
    });
  if (service.folder !== '' && service.command.length > 0 === (service.topic !== ''))
    issues.push({ path: ['folder'], wanted: 'either a command or a topic for the files' });
  if (service.folder === '' && service.topic !== '')
    issues.push({
      path: ['topic'],
      found: service.topic,
      wanted: 'a `folder` whose files are published to it',
    });
  if (/^\$|[+#\u0000]/.test(service.topic))
    issues.push({
      path: ['topic'],
      found: service.topic,
      wanted: 'a topic that has no wildcards and does not start with $',
    });
  if (service.topic !== '' && service.run !== 'active')
    issues.push({
      path: ['run'],
      found: service.run,
      wanted: 'active, because only the active server can publish',
    });
  if (service.up.length > 0 !== service.down.length > 0)
    issues.push({ path: [service.up.length > 0 ? 'up' : 'down'], wanted: 'both up and down' });
  if (service.whenChanged === 'restart' && service.needs.length === 0)
    issues.push({
      path: ['whenChanged'],
      found: service.whenChanged,
      wanted: 'nothing, or in `needs` the repositories whose files it uses',
    });
  if (service.whenFailed === 'switchover' && service.run !== 'active')
    issues.push({
      path: ['whenFailed'],
      found: service.whenFailed,
      wanted: 'nothing, because with `run: one` another server takes the service anyway',
    });
  if (service.user !== '' && !/^[A-Za-z_][\w.-]*$/.test(service.user))
    issues.push({ path: ['user'], found: service.user, wanted: 'the name of a system user' });
  return issues;
}
