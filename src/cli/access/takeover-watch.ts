/** Ends the wait for a server that has lost power or is frozen, as soon as the other one is active. */
import type { ServerName } from '../../base/index.ts';
import type { Servers } from '../running-pair.ts';
import type { ServerClient } from '../target-options.ts';

const CHECK_MS = 1_000;

type Identity = Readonly<{ server: ServerName; pairName: string; isActive: boolean }>;

/** Works with every role. */
export async function identityOf(client: ServerClient): Promise<Identity> {
  const { from, pair, state } = await client.get('/whoami');
  return { server: from, pairName: pair, isActive: /^(ACTIVE|STANDALONE)/.test(state) };
}

/** Returns the result of `work`. The requests of `client` fail once it is silent while the other server is active. */
export async function untilTakeover<T>(
  { own, peer }: Servers,
  client: ServerClient,
  work: Promise<T>,
): Promise<T> {
  // With connections of their own, the checks neither wait for the work nor keep the process running after it.
  const [same, other] = [client.copy(), (client === own ? peer : own).copy()];
  const watch = { isOver: false };
  const ask = async (one: ServerClient): Promise<Identity | null> =>
    watch.isOver ? null : identityOf(one).catch(() => null);
  const check = async (): Promise<void> => {
    const isReplaced = (await ask(other))?.isActive === true && (await ask(same)) === null;
    if (watch.isOver) return;
    if (isReplaced) client.abort();
    timer.refresh();
  };
  const timer = setTimeout(() => void check(), CHECK_MS);
  try {
    return await work;
  } finally {
    watch.isOver = true;
    for (const checker of [same, other]) checker.abort();
    clearTimeout(timer);
  }
}
