/**
 * Wrappers that replace some methods of a part, for building planted bugs. All other calls go to the simulator's
 * own part.
 */
import { present } from '../../base/index.ts';
import type { Frame, PairFact, PairOrder, PairStep, ShareReading, TimerFact } from '../../core/pair/index.ts';
import type { Arbiter, Channel, Identity, Journal, StateStore, Store, StoreRoot } from '../../ports/index.ts';
import type { Step } from '../pair/plant.ts';

export const journalWith = (inner: Journal, acts: Partial<Journal>): Journal => ({
  get firstSeq() {
    return inner.firstSeq;
  },
  get last() {
    return inner.last;
  },
  get lastChain() {
    return inner.lastChain;
  },
  get epochs() {
    return inner.epochs;
  },
  append: acts.append ?? ((entries, mayBlock) => inner.append(entries, mayBlock)),
  read: (from, bytesMax) => inner.read(from, bytesMax),
  chainAt: (at) => inner.chainAt(at),
  rest: acts.rest ?? (() => inner.rest()),
  cut: acts.cut ?? ((after) => inner.cut(after)),
  trim: (through, how) => inner.trim(through, how),
  reserve: () => inner.reserve(),
  close: () => inner.close(),
});

export const stateWith = (inner: StateStore, checkpoint: StateStore['checkpoint']): StateStore => ({
  get appliedSeq() {
    return inner.appliedSeq;
  },
  get readBytes() {
    return inner.readBytes;
  },
  get reusableBytes() {
    return inner.reusableBytes;
  },
  get: (key) => inner.get(key),
  range: (from, to) => inner.range(from, to),
  last: (from, through) => inner.last(from, through),
  checkpoint,
  snapshot: (chunkBytes) => inner.snapshot(chunkBytes),
  install: (chunk) => inner.install(chunk),
  finishInstall: (appliedSeq) => inner.finishInstall(appliedSeq),
  close: () => inner.close(),
});

type StoreParts = Readonly<{ journal?: Journal; state?: StateStore; identity?: () => Identity }>;

/** Wraps a root to replace parts of its stores. A wrapped store is unwrapped when it is passed back in a swap. */
export function rootWith(
  inner: StoreRoot,
  change: (store: Store) => StoreParts | Promise<StoreParts>,
): StoreRoot {
  const real = new WeakMap<Store, Store>();
  const realOf = (store: Store): Store => present(real.get(store), 'the store behind a replaced one');
  const replaced = async (store: Store): Promise<Store> => {
    const { journal = store.journal, state = store.state, identity } = await change(store);
    const shown: Store = {
      get identity() {
        return identity?.() ?? store.identity;
      },
      get uses() {
        return store.uses;
      },
      journal,
      state,
      saveUses: (uses) => store.saveUses(uses),
      saveIdentity: (saved) => store.saveIdentity({ ...saved, storeId: store.identity.storeId }),
      reserveClaim: () => store.reserveClaim(),
      room: () => store.room(),
      close: () => store.close(),
    };
    real.set(shown, store);
    return shown;
  };
  return {
    open: async () => replaced(await inner.open()),
    begin: async (origin, pairId) => replaced(await inner.begin(origin, pairId)),
    swap: (former, next, keep) => inner.swap(realOf(former), realOf(next), keep),
    abandon: (next) => inner.abandon(realOf(next)),
  };
}

/** Wraps a channel so that `hears` can inspect and change each incoming frame. */
export const channelWith = (inner: Channel, hears: (frame: Frame) => Frame): Channel => ({
  open: (events) => inner.open({ ...events, frame: (frame) => events.frame(hears(frame)) }),
  send: (frame) => inner.send(frame),
  backlog: () => inner.backlog(),
  drop: (why) => inner.drop(why),
  close: () => inner.close(),
});

export const arbiterWith = (inner: Arbiter, acts: Partial<Arbiter>): Arbiter => ({
  read: acts.read ?? ((follows) => inner.read(follows)),
  lock: acts.lock ?? ((patienceMs, relief) => inner.lock(patienceMs, relief)),
  write: acts.write ?? ((request) => inner.write(request)),
  release: () => inner.release(),
  committed: acts.committed ?? ((stamp) => inner.committed(stamp)),
  close: acts.close ?? ((end) => inner.close(end)),
});

/** Wraps an arbiter so that `sees` can change each reading of the share before the server gets it. */
export const arbiterSeeing = (inner: Arbiter, sees: (reading: ShareReading) => ShareReading): Arbiter =>
  arbiterWith(inner, {
    read: async (follows) => {
      const outcome = await inner.read(follows);
      return outcome.kind === 'read' ? { kind: 'read', reading: sees(outcome.reading) } : outcome;
    },
    lock: async (patienceMs, relief) => {
      const outcome = await inner.lock(patienceMs, relief);
      return outcome.kind === 'held' ? { ...outcome, reading: sees(outcome.reading) } : outcome;
    },
  });

/** Wraps a step to remove, add or change effects. `orders` returns the replacements for each one. */
export const stepOrdering =
  (inner: Step, orders: (order: PairOrder) => readonly PairOrder[]): Step =>
  (snapshot, fact) => {
    const step = inner(snapshot, fact);
    return { ...step, orders: step.orders.flatMap(orders) };
  };

/** Wraps a step so that `hears` can replace each incoming fact. */
export const stepHearing =
  (
    inner: Step,
    hears: (fact: PairFact | TimerFact, state: PairStep['snapshot']) => PairFact | TimerFact,
  ): Step =>
  (snapshot, fact) =>
    inner(snapshot, hears(fact, snapshot));

/** Wraps a step to complete some effects immediately. If `answer` returns null, the effect is executed as usual. */
export const stepAnswering =
  (inner: Step, answer: (order: PairOrder) => PairFact | null): Step =>
  (snapshot, fact) => {
    const step = inner(snapshot, fact);
    const left: PairOrder[] = [];
    const answers: PairFact[] = [];
    for (const order of step.orders) {
      const told = answer(order);
      if (told === null) left.push(order);
      else answers.push(told);
    }
    return answers.reduce<PairStep>((before, told) => stepOn(inner, before, told), {
      ...step,
      orders: left,
    });
  };

/** Combines the step `before` with the next step, which `fact` causes. */
export function stepOn(inner: Step, before: PairStep, fact: PairFact): PairStep {
  const next = inner(before.snapshot, fact);
  return {
    snapshot: next.snapshot,
    orders: [...before.orders, ...next.orders],
    timers: [...before.timers, ...next.timers],
  };
}
