/** Bugs of forwards. Source: docs/FORWARDING.md; core/forwards/trouble.ts. */
import type { Trouble } from '../../core/forwards/index.ts';
import type { FarSide, PutResult } from '../../ports/index.ts';
import type { Forwards as ForwardOptions } from '../../core/forwards/options.ts';
import type { Plant } from '../pair/plant.ts';

/** Replaces some methods of each connection to a database or an HTTP service. */
const farSideWith = (acts: (inner: FarSide) => Partial<FarSide>): Plant => ({
  forwarding: (forwarding) => ({
    ...forwarding,
    farSide: (target) => {
      const inner = forwarding.farSide(target);
      return { ...inner, ...acts(inner) };
    },
  }),
});

/** The forward takes these failures for another result. */
const misreading = (kinds: readonly Trouble['kind'][], as: Trouble['kind'] | 'taken'): Plant =>
  farSideWith((inner) => ({
    put: async (batch, after, refused): Promise<PutResult> => {
      const result = await inner.put(batch, after, refused);
      return 'why' in result && kinds.includes(result.kind) ? { ...result, kind: as } : result;
    },
  }));

/** The servers use other settings than the profile has. */
const settingsWith = (change: Partial<ForwardOptions[string]>): Plant => ({
  forwards: (forwards) =>
    Object.fromEntries(Object.entries(forwards).map(([name, forward]) => [name, { ...forward, ...change }])),
});

export const unclearConfirms = (): Plant => misreading(['unclear'], 'taken');

export const unavailableBlames = (): Plant => misreading(['unavailable'], 'message');

export const refusalIsTemporary = (): Plant => misreading(['message', 'unclear'], 'later');

export const batchNeverShrinks = (): Plant => misreading(['timeout'], 'later');

export const inFlightMaxIgnored = (): Plant => settingsWith({ inFlightMax: 100, isInFlightMaxSet: false });

export const qos2WindowAssumed = (): Plant => settingsWith({ inFlightMax: 100, isInFlightMaxSet: true });

export const dropsUncounted = (): Plant => ({
  opened: ({ broker }) => {
    broker.drops.count = () => undefined;
  },
});

/** The forward sends everything that is still queued, wherever the database is. */
export const positionIgnored = (): Plant =>
  farSideWith((inner) => ({
    open: async () => {
      const answer = await inner.open();
      return answer.kind === 'open' ? { ...answer, through: null, refused: [] } : answer;
    },
    put: async (batch, _, refused) => {
      const answer = await inner.open();
      return answer.kind === 'open' ? inner.put(batch, answer.through, refused) : answer;
    },
  }));
