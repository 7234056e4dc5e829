/** Reads a watch of the active server by long polling. If it is interrupted, as by a failover, a new one starts. */
import type { ApiRequestBody } from '../../../admin/index.ts';
import type { Endpoints } from '../../../server/index.ts';
import { ApiError, NoResponseError, post } from '../../api.ts';
import type { ResponseTo } from '../../responses.ts';
import type { MessageView } from '../../../reports/index.ts';

export type WatchEvents = Readonly<{
  started: () => void;
  received: (messages: readonly MessageView[], dropped: number) => void;
  /** Messages may be missed until `started` is called again. */
  interrupted: () => void;
}>;

/** The server answers within two seconds, unless it is frozen. */
const TIMEOUT_MS = 5_000;
const RETRY_MS = 300;

/** Resolves with the reason if the server refuses the watch, and with null once `end` has fired. */
export async function followWatch(
  filter: string,
  events: WatchEvents,
  end: AbortSignal,
): Promise<string | null> {
  const hasEnded = (): boolean => end.aborted;
  while (!hasEnded()) {
    const started = await request({ type: 'start', filter });
    if (started?.kind === 'done') {
      const stop = (): void => void request({ type: 'stop', id: started.id });
      end.addEventListener('abort', stop);
      if (hasEnded()) stop();
      else events.started();
      while (!hasEnded()) {
        const batch = await request({ type: 'read', id: started.id });
        if (batch?.kind !== 'done' || hasEnded()) break;
        events.received(batch.messages, batch.dropped);
      }
      end.removeEventListener('abort', stop);
    } else if (started !== null && started.code !== 'LS_ACCESS_ELSEWHERE') return started.why;
    if (!hasEnded()) events.interrupted();
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
  return null;
}

/** Returns null if no server has answered. */
async function request(
  body: ApiRequestBody<Endpoints['POST /watches']['requestSchema']>,
): Promise<ResponseTo<'POST /watches'> | null> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    const timeout = new Promise<null>((resolve) => (timer = setTimeout(() => resolve(null), TIMEOUT_MS)));
    return await Promise.race([post('/watches', body), timeout]);
  } catch (error) {
    if (error instanceof NoResponseError) return null;
    if (!(error instanceof ApiError)) throw error;
    return error.status > 500 ? null : { kind: 'refused', code: error.code, why: error.message };
  } finally {
    clearTimeout(timer);
  }
}
