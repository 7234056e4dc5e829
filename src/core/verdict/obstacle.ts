/**
 * Explains what prevents a server from becoming active, and what to do about it. Every text about this uses
 * the same answer. Source: PROTOCOL.md §2 Claim.
 */
import { otherServer, pluralText } from '../../base/index.ts';
import { isNewer, lockLabels } from '../pair/index.ts';
import type { ReportedStatus } from './reported-status.ts';

export type Obstacle = Readonly<{ why: string; todo: string }>;

export function obstacleOf(own: ReportedStatus): Obstacle {
  const other = otherServer(own.server);
  if (own.state === 'STOPPED') return { why: 'stopped', todo: `Start the ${own.server}.` };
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
