/** Bugs of forwards. Source: docs/features/forwards.md; features/forwards/core/forward-failure.ts. */
import type { ForwardFailure } from '../../../features/forwards/core/index.ts';
import type { BatchDestination, PutResult } from '../../../features/forwards/ports.ts';
import type { Forwards } from '../../../features/forwards/options.ts';
import type { Plant } from '../pair/plant.ts';

/** Replaces some methods of each connection to a database or an HTTP service. */
const destinationWith = (overrides: (inner: BatchDestination) => Partial<BatchDestination>): Plant => ({
  forwarding: (forwarding) => ({
    ...forwarding,
    batchDestination: (target) => {
      const inner = forwarding.batchDestination(target);
      return { ...inner, ...overrides(inner) };
    },
  }),
});

/** The forward takes these failures for another result. */
const misreading = (kinds: readonly ForwardFailure['kind'][], as: ForwardFailure['kind'] | 'taken'): Plant =>
  destinationWith((inner) => ({
    put: async (...terms): Promise<PutResult> => {
      const result = await inner.put(...terms);
      return 'why' in result && kinds.includes(result.kind) ? { ...result, kind: as } : result;
    },
  }));

/** The servers use other settings than the profile has. */
const settingsWith = (change: Partial<Forwards[string]>): Plant => ({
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
  destinationWith((inner) => ({
    open: async () => {
      const result = await inner.open();
      return result.kind === 'open' ? { ...result, through: null, refused: [] } : result;
    },
    put: async (batch, _, refused, mark) => {
      const result = await inner.open();
      return result.kind === 'open' ? inner.put(batch, result.through, refused, mark) : result;
    },
  }));
