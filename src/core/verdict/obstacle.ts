/**
 * Explains what prevents a server from becoming active, and what to do about it. Every text about this uses
 * the same answer. Source: PROTOCOL.md §2 Claim.
 */
import { dateText, otherServer, pluralText, type ServerName } from '../../base/index.ts';
import { isNewer, lockLabels } from '../pair/index.ts';
import type { ReportedStatus } from './reported-status.ts';

export type Obstacle = Readonly<{ why: string; todo: string }>;

/** Returns the remaining steps of a restore to `server`, from `next` on. */
export function restoreAdvice(
  server: ServerName,
  next: 'start' | 'stop the other and start' | 'stop the other' | 'force',
): string {
  const other = otherServer(server);
  const first = {
    start: `Start only the ${server}, and run`,
    'stop the other and start': `Stop the ${other}, start the ${server}, and run`,
    'stop the other': `Stop the ${other}, and run`,
    force: `Keep the ${other} stopped, and run`,
  }[next];
  return `Finish the restore. ${first} lockstep force-active ${server} --why restore. Start the ${other} only after that, or the pair may continue with its data instead of the backup.`;
}

export function obstacleOf(own: ReportedStatus): Obstacle {
  const found = claimObstacleOf(own);
  if (own.restoredBackupAt === undefined) return found;
  const why = `its store was restored from the backup of ${dateText(own.restoredBackupAt)}`;
  const todo = restoreAdvice(own.server, own.peer.state === 'DEAD' ? 'force' : 'stop the other');
  // Forcing needs the lock.
  return own.share.isReachable
    ? { why, todo }
    : { why: `${why}, and ${found.why}`, todo: `${found.todo} ${todo}` };
}

function claimObstacleOf(own: ReportedStatus): Obstacle {
  const other = otherServer(own.server);
  if (own.state === 'STOPPED') return { why: 'stopped', todo: `Start the ${own.server}.` };
  if (own.isReplaced === true)
    return {
      why: 'its machine has been replaced',
      todo: `Stop this ${own.server} and keep its machine off. To use it after all, see docs/operate/replace.md.`,
    };
  if (own.state === 'PASSIVE_SYNC')
    return {
      why: `still catching up${syncProgressText(own)}`,
      todo: `Wait until the ${own.server} has caught up. Don't stop the other server until then.`,
    };
  const share = own.looks?.find(({ need, isMet }) => need === 'share' && isMet === false);
  if (share !== undefined || !own.share.isReachable) {
    const { name, ifSilent } = lockLabels(own.lock);
    return {
      why: share?.why ?? `the ${name} is not responding`,
      todo:
        own.lock.kind === 'witness'
          ? verdictSentence(share?.remedy ?? ifSilent)
          : `Fix the file server, or its mount on the machine of the ${own.server}.`,
    };
  }
  const hasLess = `Start the ${other}, because it has messages that the ${own.server} is missing. Only if its disk is permanently lost, run lockstep force-active ${own.server}`;
  if (own.floor !== null && isNewer(own.floor, own.stamp))
    return { why: 'this store is missing messages that the pair has', todo: hasLess };
  if (own.share.recordVersion !== null && !own.isNamed)
    return { why: 'the pair has continued without this store', todo: hasLess };
  if (own.gateway.lastAnswered === false)
    return {
      why: 'the gateway is not responding',
      todo: `Fix the network between the ${own.server} and the gateway.`,
    };
  const isPeerThere = own.peer.state !== 'DEAD';
  return {
    // A server that has just started has no reason yet.
    why: own.why === '' ? `still looking for the ${other}` : own.why,
    todo: isPeerThere
      ? 'If this lasts longer than a minute, check the logs of both servers and follow their advice.'
      : `Start the ${other}, or check the network between the two servers.`,
  };
}

export const syncProgressText = ({ sync }: ReportedStatus): string =>
  sync === null
    ? ''
    : ` (${Math.floor(sync.percent)} %, ${pluralText(sync.entriesToGo, 'entry', 'entries')} left)`;

/** Turns `fix it` into `Fix it.` */
export const verdictSentence = (text: string): string =>
  `${text.charAt(0).toUpperCase()}${text.slice(1)}${/[.!?]$/.test(text) ? '' : '.'}`;
