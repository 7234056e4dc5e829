/** What a command knows about the first site's servers. It has no key, so it reads what the running archive has heard. */
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isLocked } from '../io/platform/index.ts';
import { archiveError } from './errors.ts';
import { readProgress, type ArchiveProgress, type ServerProgress } from './status.ts';

const CONNECT_MS_MAX = 2_000;
/** The running archive writes its progress twice a second. */
const FRESH_MS = 5_000;
const POLL_MS = 100;
/** A server drains its clients first. The time starts again with each entry that arrives. */
const WAIT_MS_MAX = 60_000;

/** `unknown`: its port is open, but the archive has no answer from it. */
export type Sighting = Readonly<{
  address: string;
  is: 'active' | 'waiting' | 'retired' | 'unknown' | 'silent';
}>;

/** Returns null unless the archive is running, and is not frozen. */
export async function liveProgress(directory: string): Promise<ArchiveProgress | null> {
  const progress = isLocked(join(directory, 'server.lock')) ? await readProgress(directory) : null;
  return progress !== null && Math.abs(Date.now() - progress.at) < FRESH_MS ? progress : null;
}

/** Empty if the archive has never had their addresses. */
export async function lookAtServers(directory: string): Promise<Sighting[]> {
  const servers = (await readProgress(directory))?.servers ?? [];
  const areOpen = await Promise.all(servers.map(isPortOpen));
  const live = await liveProgress(directory);
  return servers.map(({ address }, index) => {
    const answer = live?.servers[index]?.answer;
    if (areOpen[index] !== true) return { address, is: 'silent' };
    if (!answer) return { address, is: 'unknown' };
    return { address, is: answer.isActive ? 'active' : isRetired(answer) ? 'retired' : 'waiting' };
  });
}

const isRetired = (answer: ServerProgress['answer']): boolean => answer?.retirement?.state === 'retired';

function isPortOpen({ host, port }: ServerProgress): Promise<boolean> {
  const socket = connect({ host, port, signal: AbortSignal.timeout(CONNECT_MS_MAX) });
  return new Promise<boolean>((resolve) => {
    socket.once('connect', () => resolve(true)).on('error', () => resolve(false));
  }).finally(() => socket.destroy());
}

/** `pending`: it has not obeyed yet. `text`: why it does not, or else what it is. */
export type Obedience = Readonly<{ is: 'done' | 'pending' | 'silent' | 'refused'; text: string }>;

export function obedienceOf(
  { address, answer }: ServerProgress,
  { state, retirement: order }: Readonly<{ state: string; retirement: string }>,
): Obedience {
  if (answer === null) return { is: 'silent', text: `${address} does not answer the archive` };
  const [offer, isHeard] = [answer.retirement, answer.order === order];
  if (state === 'cancelled')
    return isRetired(answer)
      ? { is: 'pending', text: `${address} is still retired` }
      : { is: isHeard ? 'done' : 'pending', text: `${address} is not retired` };
  if (isHeard && isRetired(answer)) return { is: 'done', text: `${address} is retired` };
  if (isHeard && offer?.state === 'ended')
    return { is: 'refused', text: `${address} is not retired, because an operator has ended that there` };
  return offer?.whyNot === null
    ? { is: 'pending', text: `${address} is not retired yet` }
    : {
        is: 'refused',
        text: `${address} can't be retired, because ${offer?.whyNot ?? 'its release is too old'}`,
      };
}

/**
 * Follows the running archive until `check` returns a result. A text from it says what is still missing, and is the reason
 * of the error if that lasts.
 */
export async function followArchive<T extends object>(
  directory: string,
  check: (progress: ArchiveProgress) => T | string,
  onWait: (why: string) => void,
): Promise<T> {
  for (let [entry, since] = [0, performance.now()]; ; await sleep(POLL_MS)) {
    const progress = await liveProgress(directory);
    if (progress === null) throw archiveError('LS_ARCHIVE_NOT_RUNNING', directory);
    const result = check(progress);
    if (typeof result !== 'string') return result;
    if (progress.entry !== entry) [entry, since] = [progress.entry, performance.now()];
    if (performance.now() - since > WAIT_MS_MAX) throw archiveError('LS_ARCHIVE_FIRST_SITE', result);
    onWait(result);
  }
}

/** True if the archive had the end of the first site's journal when it wrote this. */
export function hasEndOfFirstSite({ servers, entry }: ArchiveProgress): boolean {
  const finals = servers
    .flatMap(({ answer }) => answer?.retirement?.end ?? [])
    .filter(({ isFinal }) => isFinal);
  const isActive = servers.some(({ answer }) => answer?.isActive);
  return !isActive && finals.length > 0 && finals.every(({ seq }) => seq <= entry);
}
