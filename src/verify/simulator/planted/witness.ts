/** Bugs in the witness and in rule Refill. Source: PROTOCOL.md §2 Witness, Refill; REASONS.md N1 to N4. */
import { version } from '../../../core/pair/index.ts';
import { stepWitness, type WitnessRequest, type WitnessState } from '../../../core/witness/index.ts';
import type { Plant } from '../pair/plant.ts';

/** Creates a witness in which `change` can replace each request and the state before the request is handled. */
const withRequestsChanged = (
  change: (
    state: WitnessState,
    request: WitnessRequest,
    connection: number,
  ) => readonly [WitnessState, WitnessRequest],
): Plant => ({
  witness: {
    step: (before, input) => {
      if (input.type !== 'asked') return stepWitness(before, input);
      const [state, request] = change(before, input.request, input.connection);
      return stepWitness(state, { ...input, request });
    },
  },
});

const versionAt = ({ kept: { record } }: WitnessState) =>
  record === null || record === 'damaged' ? version(0) : record.version;

/** Each of the two comparisons is enough without the other (REASONS.md N7), so both are left out. */
export const setComparesNothing = (): Plant =>
  withRequestsChanged((state, request, connection) => {
    const caller = state.callers.find((one) => one.connection === connection);
    if (request.type !== 'set' || caller === undefined) return [state, request];
    const hold = { server: caller.server, run: caller.run, forMs: state.kept.hold?.forMs ?? 0 };
    return [
      { ...state, kept: { ...state.kept, hold } },
      { ...request, hold: state.kept.holds, replaces: versionAt(state) },
    ];
  });

export const answeredBeforeStored = (): Plant => ({ witness: { respondsBeforeStoring: true } });

export const holdOutlivesBackup = (): Plant =>
  withRequestsChanged((state, request) => [
    state,
    request.type === 'beat' ? { ...request, version: versionAt(state) } : request,
  ]);

/** The active server answers its own request for a proof with what it has read itself. */
export const refillUnasked = (): Plant => ({
  step: (step) => (snapshot, fact) => {
    const first = step(snapshot, fact);
    if (fact.type !== 'lockTaken' || !first.effects.some(({ type }) => type === 'proveJoiner')) return first;
    const { reading, store } = fact;
    const share =
      reading.kind === 'record'
        ? { ...reading, lockId: reading.record.lockId, version: reading.record.version }
        : reading;
    const proof = { storeId: store.storeId, isComplete: true, durable: store.stamp, share };
    const second = step(first.snapshot, { type: 'joinerProved', proof, store });
    return { ...second, timers: [...first.timers, ...second.timers] };
  },
});
