/** Puts messages that have left a queue back, from the archive. */
import { randomUUID } from 'node:crypto';
import { dirname } from 'node:path';
import {
  readTimelines,
  requireArchive,
  withReplay,
  type Before,
  type Period,
  type Replay,
} from '../../archive/index.ts';
import { countWithNoun, zonedText, type ServerName } from '../../base/index.ts';
import { checkSelector } from '../../core/selector/index.ts';
import { readFromActive, type Servers } from '../access/active-server.ts';
import { serversOf } from '../access/servers.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { conditionsOf, hasConditions, type ConditionFlags } from '../messages/condition-flags.ts';
import { runImport, toFile } from '../queues/queue-files.ts';
import { own, type TargetOptions } from '../target-options.ts';
import { requireConfirmation } from '../terminal/confirm.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import { showProgress } from './progress.ts';
import { withScratch } from './scratch.ts';

export type ReplayOptions = TargetOptions &
  ConditionFlags &
  Readonly<{
    directory: string;
    on?: ServerName;
    since?: Before;
    until?: Before;
    purgedAt?: Readonly<{ first: number; last: number }>;
    timeline?: number;
    to?: string;
    output?: string;
  }> &
  Readonly<Partial<Record<'lost' | 'newIds' | 'sameIds' | 'again' | 'yes', boolean>>>;

const usageError = (why: string): CliError =>
  new CliError('LS_CLI_REPLAY', cliErrors.LS_CLI_REPLAY(why), exitCode('usage'));

export async function replayMessages(queue: string | undefined, options: ReplayOptions): Promise<void> {
  const { directory, purgedAt, since = null, until = null, output, again = false } = options;
  if (queue === undefined) throw usageError('name the queue that the messages were in, or use --lost');
  if (purgedAt === undefined && since === null && until === null && !hasConditions(options))
    throw usageError('choose the messages with --purged-at, --since, --until or a condition such as --id');
  const { selector: typed, ...conditions } = conditionsOf(options);
  const selector = typed === undefined ? undefined : checkSelector(typed, 'queue');
  if (selector !== undefined && 'why' in selector) throw usageError(selector.why);
  await requireArchive(directory);
  const to = options.to ?? queue;
  // A wrong login must not show only after the search.
  const servers = output === undefined ? await reachPair(options) : null;
  const period: Period =
    purgedAt === undefined ? { of: 'arrival', since, until } : { of: 'purge', ...purgedAt };
  const request = {
    ...{ queue, period, timeline: options.timeline, conditions: { ...conditions, selector } },
    // The same replay has the same lines, so that it can continue.
    idSalt: options.newIds === true ? (again ? randomUUID() : to) : null,
    progress: showProgress(),
  };
  await withScratch(output === undefined ? directory : dirname(output), async (scratch, leaveSignals) =>
    withReplay(await readTimelines(directory), { ...request, scratch }, async (replay) => {
      report(replay, queue, period);
      if (servers === null) return writeReplay(replay, output ?? '');
      if (
        replay.hasOpenWireIds &&
        period.of === 'arrival' &&
        options.newIds !== true &&
        options.sameIds !== true
      )
        throw new CliError('LS_CLI_REPLAY_IDS', cliErrors.LS_CLI_REPLAY_IDS(), exitCode('refused'));
      await requireConfirmation(`This adds them to the queue ${quoteClientId(to)}.`, 'adding them', {
        flag: '--yes',
        isConfirmed: options.yes === true,
      });
      leaveSignals();
      const pieces = replay.read()[Symbol.iterator]();
      const nextPiece = (): Promise<Buffer | undefined> =>
        Promise.resolve(pieces.next().value as Buffer | undefined);
      await runImport(servers, { type: 'import', name: to, again, isReplay: true }, nextPiece);
    }),
  );
}

export async function reachPair(options: ReplayOptions): Promise<Servers> {
  const servers = await serversOf(options.on ?? own() ?? 'primary', options);
  await readFromActive(servers, (client) => client.get('/declared-queues', { name: '-', only: 'yes' }));
  return servers;
}

/** Throws if there is nothing to replay. */
function report({ count, arrivals, isKnownQueue, unknownFrom }: Replay, queue: string, period: Period): void {
  const name = quoteClientId(queue);
  if (unknownFrom !== null) {
    console.error(
      `warning: the archive has a gap after ${zonedText(unknownFrom)}. Messages that were still queued then are left out`,
    );
    process.exitCode = exitCode('refused');
  }
  if (count === 0) {
    const why = !isKnownQueue
      ? `the archive shows no queue ${name} at that time`
      : period.of === 'purge'
        ? `no operator has removed such a message from ${name} in that entry. If lockstep log --orders shows a range of entries, give the whole range`
        : `no such message has left ${name}. Those that are still queued, were moved or have become dead letters are left out`;
    throw new CliError('LS_CLI_REPLAY_NONE', cliErrors.LS_CLI_REPLAY_NONE(why), exitCode('refused'));
  }
  const times =
    arrivals.first > arrivals.last
      ? ''
      : `, from ${zonedText(arrivals.first)} to ${zonedText(arrivals.last)}`;
  console.log(`${countWithNoun(count, 'message')} of ${name}${times}.`);
}

async function writeReplay({ read }: Replay, path: string): Promise<void> {
  await toFile(path, async (write) => {
    for (const piece of read()) await write(piece);
    return {};
  });
  console.log(`Wrote them to ${path}. lockstep queue import adds them to a queue.`);
}
