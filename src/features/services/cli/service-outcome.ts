/** Waits until a service has started, stopped or moved, because a server only takes the command. */
import { setTimeout as sleep } from 'node:timers/promises';
import { CliError, cliErrors } from '../../../cli/errors.ts';
import { exitCode } from '../../../cli/exit-codes.ts';
import type { ResponseOf } from '../../../cli/target-options.ts';
import { parseDuration } from '../../../cli/terminal/duration.ts';

export type ServiceRow = ResponseOf<'GET /services'>['services'][number];
/** By the names of the servers that are responding and have the service in their profiles. */
export type Rows = ReadonlyMap<string, ServiceRow>;
/** `judge`: returns null while the outcome is open. `before`: the rows before the command. */
type Goal = Readonly<{ done: string; judge: (now: Rows, before: Rows) => 'reached' | 'failed' | null }>;

export const FOR = [
  '--for <time>',
  'maximum wait for the result, for example 60s or 5m',
  parseDuration,
  120_000,
] as const;

const POLL_MS = 200;
/** A goal must hold this long, because a program that exits at once is running for a moment. */
const STEADY_MS = 1_000;
/** `since` is converted between two clocks for each response. */
const SINCE_JITTER_MS = 20;

const hasChanged = ({ since }: ServiceRow, before: ServiceRow | undefined): boolean =>
  before === undefined || Math.abs(since - before.since) > SINCE_JITTER_MS;

const isTakenElsewhere = ({ state, why }: ServiceRow): boolean =>
  state === 'stands by' && why.endsWith(' has it');

export const STARTED: Goal = {
  done: 'started',
  judge: (now, before) => {
    const rows = [...now.values()];
    const changed = [...now].flatMap(([server, row]) =>
      hasChanged(row, before.get(server)) ? [row.state] : [],
    );
    if (rows.some(({ state }) => state === 'runs') || changed.includes('done')) return 'reached';
    if (rows.length > 0 && rows.every(isTakenElsewhere)) return 'reached';
    return changed.includes('failed') || rows.some(({ state }) => state === 'stuck') ? 'failed' : null;
  },
};

export const STOPPED: Goal = {
  done: 'stopped',
  judge: (now) => {
    const states = [...now.values()].map(({ state }) => state);
    if (states.includes('stuck')) return 'failed';
    return states.length > 0 && states.every((state) => state === 'stopped') ? 'reached' : null;
  },
};

/** A server takes its service back if no other one has taken it. */
export const movedFrom = (server: string): Goal => ({
  done: 'moved',
  judge: (now, before) => {
    const row = now.get(server);
    if (row === undefined) return null;
    if (isTakenElsewhere(row)) return 'reached';
    return row.state === 'stuck' || (row.state === 'runs' && hasChanged(row, before.get(server)))
      ? 'failed'
      : null;
  },
});

type Watch = Readonly<{ name: string; read: () => Promise<Rows>; before: Rows; timeoutMs: number }>;

/** Rejects unless the service reaches the goal in time. */
export async function requireOutcome(
  { done, judge }: Goal,
  { name, read, before, timeoutMs }: Watch,
): Promise<void> {
  const end = performance.now() + timeoutMs;
  for (let reachedAt = Infinity; ; await sleep(POLL_MS)) {
    const rows = await read();
    const [outcome, now] = [judge(rows, before), performance.now()];
    reachedAt = outcome === 'reached' ? Math.min(reachedAt, now) : Infinity;
    if (now - reachedAt >= STEADY_MS) return;
    if (outcome === 'reached' || (outcome === null && now < end)) continue;
    const states = [...rows].map(
      ([server, { state, why }]) => `${server}: ${state}${why === '' ? '' : ` (${why})`}`,
    );
    throw new CliError(
      'LS_CLI_SERVICE_STATE',
      cliErrors.LS_CLI_SERVICE_STATE(name, done, states),
      exitCode('refused'),
    );
  }
}
