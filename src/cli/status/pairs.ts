/** `lockstep pairs`: lists the pairs of this machine, each with its status. */
import type { Command } from 'commander';
import { isServing } from '../../admin/index.ts';
import { errorText, systemdUnitOf, type ServerName } from '../../base/index.ts';
import { pairVerdict } from '../../core/verdict/index.ts';
import { enabledListeners, type Profile } from '../../profile/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';
import { localPairs, type LocalPair } from '../local-pairs.ts';
import { reachingProfile } from '../running-pair.ts';
import { clientsOf } from '../target-options.ts';
import { jsonText } from '../terminal/json-text.ts';
import { configDirectories, unreadableServerEnv } from '../server-env.ts';
import type { PairCondition } from '../../reports/index.ts';
import { quickPairStatus } from './status.ts';

type Row = Readonly<{
  name: string;
  isFirst: boolean;
  server: ServerName;
  unit: string;
  directory: string;
  clientPorts: readonly number[];
  status: PairCondition | 'UNKNOWN';
  active: ServerName | null;
  /** Why the status is unknown; otherwise null. */
  error: string | null;
}>;

export function addPairsCommand(program: Command): void {
  program
    .command('pairs')
    .description('list the pairs of this machine, and show the status of each')
    .option('--json', 'print JSON', false)
    .action(async ({ json }: Readonly<{ json: boolean }>) => {
      const pairs = await localPairs(configDirectories(process.env));
      const hidden = unreadableServerEnv(process.env);
      if (pairs.length === 0 && hidden !== null)
        throw new CliError('LS_CLI_PAIR', cliErrors.LS_CLI_PAIR('', [], hidden), exitCode('usage'));
      const rows = await Promise.all(
        pairs.flatMap((pair) => (pair.server === 'member' ? [] : [rowOf(pair, pair.server)])),
      );
      console.log(json ? jsonText({ pairs: rows }) : screen(rows));
      // A hanging name lookup must not keep the process running.
      // A long output must have left first.
      process.stdout.write('', () => setTimeout(() => process.exit(), 100).unref());
    });
}

async function rowOf({ name, instance, directory, requestFor }: LocalPair, server: ServerName): Promise<Row> {
  const unit = instance === null ? 'lockstep' : systemdUnitOf(instance);
  const known = { name, isFirst: instance === null, server, unit, directory };
  try {
    const profile = await reachingProfile(requestFor(server));
    const { own, peer } = clientsOf(profile);
    const pair = await quickPairStatus(server, own, peer);
    const active =
      [pair.primary, pair.secondary].find((one) => one !== null && isServing(one))?.server ?? null;
    return {
      ...known,
      clientPorts: clientPorts(profile),
      status: pairVerdict(pair).word,
      active,
      error: null,
    };
  } catch (error) {
    return { ...known, clientPorts: [], status: 'UNKNOWN', active: null, error: errorText(error) };
  }
}

const clientPorts = ({ listeners }: Profile): number[] => enabledListeners(listeners).map(({ port }) => port);

function screen(rows: readonly Row[]): string {
  if (rows.length === 0) return 'This machine does not belong to a pair. To create one, run lockstep init.';
  const head = ['pair', 'status', 'this machine', 'client ports', 'unit'];
  const table = [
    head,
    ...rows.map(({ name, status, server, active, clientPorts: ports, unit }) => [
      name || '?',
      status,
      active === server ? `${server}, active` : server,
      ports.join(' '),
      unit,
    ]),
  ];
  const widths = head.map((_, at) => Math.max(...table.map((cells) => cells[at]?.length ?? 0)));
  const line = (cells: readonly string[]): string =>
    cells.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join('   ');
  const first = rows.find(({ isFirst }) => isFirst)?.name ?? '';
  return [
    ...table.map((cells) => line(cells).trimEnd()),
    ...(rows.length > 1 && first !== '' ? [`Commands without --pair apply to ${first}.`] : []),
    ...rows.flatMap(({ name, directory, error }) =>
      error === null ? [] : [`${name || directory}: ${error}`],
    ),
  ].join('\n');
}
