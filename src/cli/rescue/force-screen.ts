/**
 * Shows what each store has and what would be missing before a server is forced to be active, and the sentence to
 * type.
 */
import type { ForceLoss } from '../../core/verdict/index.ts';
import type { PairEvent } from '../../core/events/index.ts';
import { countText, countWithNoun, dateText, otherServer, type ServerName } from '../../base/index.ts';

/** `inSyncUntil`: time until which both servers were in sync (ms since 1970); null if unknown. */
export function forceScreen(loss: ForceLoss, inSyncUntil: number | null): string {
  const { server, own, other, entries, wasAlone, restoredBackupAt } = loss;
  const them = otherServer(server);
  if (restoredBackupAt !== undefined)
    return [
      `This finishes the restore: the pair continues with the backup of ${dateText(restoredBackupAt)}.`,
      "Everything that has happened since then will be missing. This can't be undone.",
    ].join('\n');
  const row = (name: ServerName, has: string, more: string): string =>
    `  ${name.padEnd(9)}  ${has.padEnd(22)}  ${more}`.trimEnd();
  return [
    wasAlone
      ? "The pair may continue without some acknowledged messages. This can't be undone."
      : "This store is not known to be missing anything. Forcing it can't be undone.",
    '',
    row(
      server,
      countWithNoun(own.seq, 'entry', 'entries'),
      inSyncUntil === null ? '' : `in sync until ${dateText(inSyncUntil)}`,
    ),
    other === null
      ? row(them, 'unknown', 'no report from it, and no mark')
      : row(
          them,
          countWithNoun(other.stamp.seq, 'entry', 'entries'),
          `according to ${other.from}${other.at === null ? '' : `, ${dateText(other.at)}`}`,
        ),
    '',
    missingText({ them, entries, wasAlone }),
    `If you can recover the ${them} or its disk, do that first. Then nothing is missing.`,
  ].join('\n');
}

function missingText({
  them,
  entries,
  wasAlone,
}: Readonly<{ them: ServerName; entries: number; wasAlone: boolean }>): string {
  if (entries > 0)
    return `The pair would be missing at least ${countText(entries)} journal entries that only the ${them} has. An entry can hold many messages.`;
  return wasAlone
    ? `The pair would be missing everything that only the ${them} has stored. The amount is unknown.`
    : 'Nothing is known to be missing.';
}

export const forcePrompt = (server: ServerName, phrase: string): string => {
  const other = otherServer(server);
  return [
    '',
    `If the ${other} is still running, two servers will be active. Is it switched off, and will`,
    `it stay off until you have checked its store? If so, type: ${phrase}`,
    '> ',
  ].join('\n');
};

/** Returns the time until which this server was in sync; null if its events don't show it. */
export function lastInSyncAt(events: readonly PairEvent[], server: ServerName): number | null {
  let [isInSync, last, end] = [false, 0, null as number | null];
  for (const event of events) {
    if (event.server !== server) continue;
    const wasInSync = isInSync;
    if (event.type === 'state')
      isInSync = event.fields.present === 'PASSIVE' || event.fields.present === 'ACTIVE';
    // A server that was killed has not recorded its end.
    const hasStarted = event.type === 'server' && event.fields.what === 'started';
    if (hasStarted) isInSync = false;
    if (wasInSync && !isInSync) end = hasStarted ? last : event.at;
    last = event.at;
  }
  return end;
}
