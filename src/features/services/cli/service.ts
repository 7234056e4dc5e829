/** Manages services. One that an operator has stopped stays stopped after a takeover. */
import type { Command } from 'commander';
import { otherServer, SERVERS, timeOfDay, type ServerName } from '../../../base/index.ts';
import {
  sendToActive,
  readFromBoth,
  printRefusal,
  nullIfUnavailable,
} from '../../../cli/access/active-server.ts';
import { serversOf } from '../../../cli/access/servers.ts';
import { parseDuration } from '../../../cli/terminal/duration.ts';
import { exitCode } from '../../../cli/exit-codes.ts';
import { isHeld, WAIT_TEXT, waitUntilHeld } from './service-holds.ts';
import {
  FOR,
  movedFrom,
  requireOutcome,
  STARTED,
  STOPPED,
  type Rows,
  type ServiceRow,
} from './service-outcome.ts';
import { jsonText } from '../../../cli/terminal/json-text.ts';
import {
  ownServerCommand,
  parseServerName,
  type TargetOptions,
  type ResponseOf,
} from '../../../cli/target-options.ts';
import { offInQuarantine } from '../../../core/verdict/index.ts';

type On = TargetOptions & Readonly<{ on: ServerName }>;
type ServicesListing = ResponseOf<'GET /services'>;
type CommandFlags = On & Readonly<{ for: number }>;

export function addServiceCommand(program: Command): void {
  const group = program.command('service').description('manage programs that run on the active server');
  ownServerCommand(group, 'list', 'list the services and their state on each server')
    .option('--json', 'print JSON', false)
    .action(async ({ on, json, ...options }: On & Readonly<{ json: boolean }>) => {
      const listings = await readFromBoth(on, options, (client) => client.get('/services'));
      if (json) return console.log(jsonText(listings));
      for (const line of linesOf(listings)) console.log(line);
    });
  for (const [type, goal, meaning] of [
    ['stop', STOPPED, 'stop a service; it stays stopped after a takeover'],
    ['start', STARTED, 'start a service that was stopped, has failed or has finished'],
  ] as const)
    ownServerCommand(group, `${type} <name>`, meaning)
      .option('--why <text>', 'reason to record', 'requested by an operator')
      .option(...FOR)
      .action(async (name: string, { why, ...flags }: CommandFlags & Readonly<{ why: string }>) => {
        const watch = await watchOf(name, flags);
        const report = await sendToActive(await serversOf(flags.on, flags), (client) =>
          client.post('/services', { type, name, why }),
        );
        if (report.kind !== 'done') return printRefusal(report);
        if (watch.before.size === 0)
          return console.log(
            `asked the members to ${type} ${name}; lockstep service list on a member shows the result`,
          );
        await requireOutcome(goal, watch);
        console.log(`${goal.done} ${name}`);
      });
  ownServerCommand(
    group,
    'holds <name>',
    'check whether this server has a service (exit code 0, otherwise 5)',
  )
    .option('--wait <time>', WAIT_TEXT, parseDuration, 0)
    .action(async (name: string, { on, wait, ...options }: On & Readonly<{ wait: number }>) => {
      const { own, peer } = await serversOf(on, options);
      const row = await waitUntilHeld(name, wait, own, peer);
      if (isHeld(row)) return console.log(`${on} has ${name}, with token ${row.token}`);
      console.log(
        row === undefined
          ? `${on} has no service ${name}`
          : `${on} does not have ${name}: ${describeState(row)}`,
      );
      process.exitCode = exitCode('refused');
    });
  ownServerCommand(group, 'move <name>', 'move a service with `run: one` to another server')
    .option('--to <server>', 'server of this pair that gets the service', parseServerName)
    .option(...FOR)
    .action(async (name: string, { to, ...flags }: CommandFlags & Readonly<{ to?: ServerName }>) => {
      const { on } = flags;
      const [{ own, peer }, watch] = [await serversOf(on, flags), await watchOf(name, flags)];
      const request = { type: 'move', name, why: 'moved' } as const;
      const from = { [on]: own, [otherServer(on)]: peer };
      for (const server of [on, otherServer(on)].filter((one) => one !== to)) {
        const report = await nullIfUnavailable(
          () => from[server]?.post('/services', request) ?? Promise.resolve(null),
        );
        if (report?.kind !== 'done') continue;
        await requireOutcome(movedFrom(server), watch);
        return console.log(`${server} has released ${name}, and another server has taken it`);
      }
      console.error(
        `${name} was not moved, because no server that could release it has it. To move services that run on the active server, use \`lockstep switchover\``,
      );
      process.exitCode = exitCode('refused');
    });
}

async function rowsOf(name: string, flags: On): Promise<Rows> {
  const listings = await readFromBoth(flags.on, flags, (client) => client.get('/services'));
  return new Map(
    SERVERS.flatMap((server) =>
      (listings[server]?.services ?? [])
        .filter((row) => row.name === name)
        .map((row) => [server, row] as const),
    ),
  );
}

/** Call this before the command is sent. */
async function watchOf(name: string, flags: CommandFlags) {
  const read = (): Promise<Rows> => rowsOf(name, flags);
  return { name, read, before: await read(), timeoutMs: flags.for };
}

type Listings = Readonly<Record<ServerName, ServicesListing | null>>;

function linesOf({ primary, secondary }: Listings): string[] {
  const rows = (listing: ServicesListing | null): readonly ServiceRow[] => listing?.services ?? [];
  const names = [...new Set([...rows(primary), ...rows(secondary)].map(({ name }) => name))];
  if (names.length === 0)
    return [
      (primary ?? secondary)?.isQuarantined ? offInQuarantine('services') : 'the profile has no services',
    ];
  const width = Math.max(...names.map(({ length }) => length));
  const on = (listing: ServicesListing | null, name: string): string => {
    const row = rows(listing).find((one) => one.name === name);
    return listing === null
      ? 'not responding'
      : row === undefined
        ? 'not in its profile'
        : describeState(row);
  };
  return names.map(
    (name) => `${name.padEnd(width)}  primary: ${on(primary, name)}; secondary: ${on(secondary, name)}`,
  );
}

function describeState({ state, since, token, why }: ServiceRow): string {
  if (state === 'runs')
    return `running since ${timeOfDay(since)}, token ${token}${why === '' ? '' : `; ${why}`}`;
  return why === '' ? state : `${state} (${why})`;
}
