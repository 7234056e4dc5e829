/** Runs the two servers of a temporary pair. A server that is killed or stopped starts again, unless it is left off. */
import { SERVERS, type ServerName } from '../../../base/index.ts';
import { CliError, cliErrors } from '../../errors.ts';
import { exitCode } from '../../exit-codes.ts';
import { startChildServer } from '../child-server.ts';
import type { Cleaner } from './cleaner.ts';
import { isLeftOff } from './left-off.ts';

const LINES_KEPT = 20;

export type TemporaryServers = Readonly<{
  /** Fulfils when a server has ended by itself, which it would do again. */
  failed: Promise<CliError>;
  /** Returns an error that quotes the servers' last lines. */
  errorOf: (what: string) => CliError;
  pids: () => Partial<Record<ServerName, number>>;
  kill: () => Promise<void>;
}>;

/** `archive`: the arguments of an archive to run too. `print`: gets each line of their consoles. */
export function startServers(
  directory: string,
  archive: readonly string[] | null,
  cleaner: Cleaner,
  print: (line: string) => void,
): TemporaryServers {
  const lines: string[] = [];
  const errorOf = (what: string, exit = exitCode('fault')): CliError =>
    new CliError('LS_CLI_TEMPORARY', cliErrors.LS_CLI_TEMPORARY(what, lines), exit);
  const children = [...SERVERS, ...(archive === null ? [] : (['archive'] as const))].map((server) => ({
    server,
    child: startChildServer(server, (server === 'archive' && archive) || ['--profile', directory], {
      // The warm-up would take CPU time from the test, to save milliseconds in a takeover.
      environment: { LOCKSTEP_HOME: directory, LOCKSTEP_WARM_UP: process.env['LOCKSTEP_WARM_UP'] ?? 'no' },
      print: (line) => {
        if (lines.push(line) > LINES_KEPT) lines.shift();
        print(line);
      },
      restartsAfter: ({ code, signal }) => signal !== null || code === exitCode('done'),
      staysOff: () => server !== 'archive' && isLeftOff(directory, server),
      // A server's children end by themselves, and its warden must live to end the services.
      onStart: (started) => cleaner.add(started, 'process'),
    }),
  }));
  const failures = children.map(async ({ server, child }) => {
    const { description, code } = await child.exited;
    return errorOf(`the ${server} ${description}`, code);
  });
  return {
    failed: Promise.race(failures),
    errorOf,
    pids: () => Object.fromEntries(children.map(({ server, child }) => [server, child.pid])),
    kill: async () => {
      for (const { child } of children) child.kill();
      await Promise.all(failures);
    },
  };
}
