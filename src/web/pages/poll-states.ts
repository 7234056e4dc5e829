/** The role `none` may not read the status. Its only page needs just the states of the servers. */
import { apiFetch } from '../api.ts';
import type { ResponseTo } from '../responses.ts';
import { latestPair, receivedAt, type PairResponse } from '../state.ts';

const [PAUSE_MS, TIMEOUT_MS] = [1_000, 2_000] as const;

export async function pollStates(at: string, end: AbortSignal): Promise<void> {
  while (!document.hidden) {
    const signal = AbortSignal.any([end, AbortSignal.timeout(TIMEOUT_MS)]);
    const own = (await (await apiFetch(at, '/whoami', { signal })).json()) as ResponseTo<'GET /whoami'>;
    const { from, state, pairTime, otherPage } = own;
    const status = { state, pairTime, peer: { state: own.otherState } };
    const pair = {
      at: pairTime,
      name: own.pair,
      from,
      otherPage,
      primary: null,
      secondary: null,
      [from]: status,
    };
    latestPair.value = pair as unknown as PairResponse;
    receivedAt.value = Date.now();
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}
