/**
 * Reads the feed of the pair's status, even through a failover. The page reads a stream from one server. If nothing
 * arrives for two seconds, the page tries the other server, and keeps trying until one of them answers.
 */
import { Refused, send } from './api.ts';
import { signedOut } from './session.ts';
import { heardAt, place, sight, type Sight } from './state.ts';

const SILENT_MS = 2_000;
const PAUSE_MS = 1_000;

type Line = Readonly<{ pair?: Sight; event?: unknown }>;

/** `end`: fires when the user signs out, or signs in again. */
export async function watchPair(end: AbortSignal): Promise<void> {
  let failures = 0;
  const hasEnded = (): boolean => end.aborted;
  while (!hasEnded()) {
    await visible();
    const before = heardAt.value;
    try {
      await follow(place.value, end);
    } catch (error) {
      if (hasEnded()) return;
      // Only the page's own server can tell for certain that the user is no longer signed in.
      if (error instanceof Refused && error.status === 401 && place.value === location.origin)
        return signedOut();
    }
    failures = heardAt.value === before ? failures + 1 : 0;
    const other = otherPlace();
    if (!document.hidden && other !== null) place.value = other;
    if (failures > 1) await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

/** The address of the server that the page doesn't talk to now; null if it has no page. */
function otherPlace(): string | null {
  if (place.value !== location.origin) return location.origin;
  return sight.value?.otherPage ?? null;
}

/** Resolves or rejects when the stream has ended. */
async function follow(at: string, end: AbortSignal): Promise<void> {
  const ending = new AbortController();
  const hide = (): void => {
    // A hidden tab needs no updates, and a browser opens only six connections to a server.
    if (document.hidden) ending.abort();
  };
  document.addEventListener('visibilitychange', hide);
  let silence = setTimeout(() => ending.abort(), SILENT_MS);
  try {
    const response = await send(at, '/watch', { signal: AbortSignal.any([end, ending.signal]) });
    for await (const line of linesOf(response)) {
      clearTimeout(silence);
      silence = setTimeout(() => ending.abort(), SILENT_MS);
      heard(line);
    }
  } finally {
    clearTimeout(silence);
    document.removeEventListener('visibilitychange', hide);
  }
}

function heard({ pair }: Line): void {
  if (pair === undefined) return;
  sight.value = pair;
  heardAt.value = Date.now();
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
    const look = (): void => {
      if (document.hidden) return;
      document.removeEventListener('visibilitychange', look);
      resolve();
    };
    document.addEventListener('visibilitychange', look);
    look();
  });
