/** Passes a request to a server as HTTP would. The server has only the parts that the request needs. */
import type { From } from '../../../src/admin/index.ts';
import type { Happening } from '../../../src/core/events/index.ts';
import { serves, type StateName } from '../../../src/core/pair/index.ts';
import type { AnswerTo, BodyOf } from '../../../src/cli/target.ts';
import { orders, type Orders } from '../../../src/server/orders/orders.ts';
import type { ServerParts } from '../../../src/server/parts.ts';
import { dropped } from '../../forward-sight.ts';

export class Ordered {
  readonly told: Happening[] = [];
  readonly #server: ServerParts;

  constructor(parts: Partial<Record<keyof ServerParts, unknown>>, state: StateName = 'ACTIVE') {
    this.#server = {
      profile: { server: 'primary', ...(parts.profile as object | undefined) },
      pair: { state, takesClients: serves(state) },
      standing: { until: async (isSo: () => boolean) => isSo() },
      chronicle: { tell: (happening: Happening) => void this.told.push(happening) },
      declarations: { whyNot: null },
      drops: { of: () => dropped({}, null), forget: () => undefined },
      dropWatch: { flush: () => undefined },
      clientWaits: { ofEach: async () => () => null },
      log: { say: () => undefined },
      ...parts,
    } as unknown as ServerParts; // A request that needs another part fails.
  }

  /** `asked`: the body of a request, or its query string. */
  async gives<K extends keyof Orders>(
    name: K,
    asked: BodyOf<K> | Readonly<Record<string, string | number | null>>,
    more: Partial<From> = {},
  ): Promise<AnswerTo<K>> {
    const query = new URLSearchParams();
    if (name.startsWith('GET'))
      for (const [key, value] of Object.entries(asked ?? {}))
        if (value !== null) query.set(key, String(value));
    const from: From = {
      who: { name: 'ann', role: 'decide' },
      query,
      batch: null,
      isPrivate: true,
      afterwards: () => undefined,
      ...more,
    };
    return (await orders[name].route(this.#server).act(asked, from)) as AnswerTo<K>;
  }
}
