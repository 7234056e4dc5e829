/** Describes a synchronisation, and a line that slows down producers. Source: PROTOCOL.md §2 Progress, §5. */
import { bytesText, durationText, otherServer, pluralText, type ServerName } from '../../base/index.ts';
import type { ReplicationReport, SyncReport } from '../../reports/index.ts';

const rateText = (megabytes: number): string => `${bytesText(Math.round(megabytes * 1e6))}/s`;

/** For example `40 %, 2.4 MB/s, about 8 s left`. */
export function syncText(sync: SyncReport): string {
  const { outlook, secondsLeft = null, incomingMegabytesPerSecond = 0 } = sync;
  const [percent, rate] = [`${Math.floor(sync.percent)} %`, rateText(sync.megabytesPerSecond)];
  const time = secondsLeft === null ? null : durationText(Math.max(1, secondsLeft) * 1000);
  if (outlook === 'stalled') return `${percent}, stalled: no data is arriving`;
  if (outlook === 'paused') return `paused after repeated failures${time === null ? '' : `, ${time} left`}`;
  if (outlook === 'tooSlow')
    return `${percent}, can't catch up: it copies ${rate}, and clients add ${rateText(incomingMegabytesPerSecond)}`;
  return `${percent}, ${rate}, ${time === null ? pluralText(sync.entriesToGo, 'entry', 'entries') : `about ${time}`} left`;
}

/** Returns what to do about a synchronisation; null if waiting is enough. */
export function syncRemedy(sync: SyncReport | null, standby: ServerName): string | null {
  const remedies = {
    catchingUp: null,
    tooSlow:
      'Reduce the load, or give the servers a faster line. lockstep doctor measures the line and both disks.',
    stalled: `Run lockstep doctor, which finds a line that drops large packets, and check the disk of the ${standby}.`,
    paused: `Run lockstep doctor to find why the ${standby} kept clients waiting. It rejoins after the pause; a clean restart of the ${standby} ends the pause.`,
  };
  const remedy = remedies[sync?.outlook ?? 'catchingUp'] ?? null;
  return remedy === null ? null : `${remedy} Don't stop the ${otherServer(standby)}.`;
}

/** Follows "Producers are"; null if they are not slowed down. */
export const throttlingText = (report: ReplicationReport | undefined): string | null =>
  report?.isThrottling === true
    ? `slowed down by the line to the standby, which receives ${rateText(report.bytesPerSecond / 1e6)}`
    : null;
