/**
 * Reads the feed of the pair's status, even through a failover. The page reads a stream from one server. If nothing
 * arrives for two seconds, the page tries the other server, and keeps trying until one of them answers.
 */
import { ApiError, apiFetch } from './api.ts';
import { ownAddress } from './own-address.ts';
import { endWebSession, currentUser } from './session.ts';
import { otherAddress, receivedAt, serverAddress, latestPair, type PairResponse } from './state.ts';

const FEED_TIMEOUT_MS = 2_000;
const PAUSE_MS = 1_000;

type Line = Readonly<{ pair?: PairResponse; event?: unknown }>;

/** `end`: fires when the user signs out, or signs in again. */
export async function followPairFeed(end: AbortSignal): Promise<void> {
  let failures = 0;
  const hasEnded = (): boolean => end.aborted;
  while (!hasEnded()) {
    await visible();
    const before = receivedAt.value;
    try {
      const read =
        currentUser.peek()?.role === 'none' ? (await import('./pages/index.ts')).pollStates : follow;
      await read(serverAddress.value, end);
    } catch (error) {
      if (hasEnded()) return;
      // Only the page's own server can tell for certain that the user is no longer signed in.
      if (error instanceof ApiError && error.status === 401 && serverAddress.value === ownAddress)
        return endWebSession();
    }
    failures = receivedAt.value === before ? failures + 1 : 0;
    const other = serverAddress.value === ownAddress ? otherAddress.value : ownAddress;
    if (!document.hidden && other !== null) serverAddress.value = other;
    if (failures > 1) await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

/** Resolves or rejects when the stream has ended. */
async function follow(at: string, end: AbortSignal): Promise<void> {
  const controller = new AbortController();
  const hide = (): void => {
    // A hidden tab needs no updates, and a browser opens only six connections to a server.
    if (document.hidden) controller.abort();
  };
  document.addEventListener('visibilitychange', hide);
  let timer = setTimeout(() => controller.abort(), FEED_TIMEOUT_MS);
  try {
    const response = await apiFetch(at, '/watch?queues=worst', {
      signal: AbortSignal.any([end, controller.signal]),
    });
    for await (const line of linesOf(response)) {
      clearTimeout(timer);
      timer = setTimeout(() => controller.abort(), FEED_TIMEOUT_MS);
      onLine(line);
    }
  } finally {
    clearTimeout(timer);
    document.removeEventListener('visibilitychange', hide);
  }
}

function onLine({ pair }: Line): void {
  if (pair === undefined) return;
  latestPair.value = pair;
  receivedAt.value = Date.now();
}

async function* linesOf(response: Response): AsyncGenerator<Line> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  while (reader !== undefined) {
    const { done, value } = await reader.read();
    if (done) return;
    const lines = (rest + value).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) yield JSON.parse(line) as Line;
  }
}

const visible = (): Promise<void> =>
  new Promise((resolve) => {
    const check = (): void => {
      if (document.hidden) return;
      document.removeEventListener('visibilitychange', check);
      resolve();
    };
    document.addEventListener('visibilitychange', check);
    check();
  });
