/**
 * The steps of a claim as substates, shared by WAITING and PASSIVE: rest → lock → bind → write → save → open.
 * Each step waits for one answer. The caller determines where a server can still turn back, and to which
 * state. Source: PROTOCOL.md §2 Claim (Order).
 */
import type { PairFact } from './facts.ts';
import { isJoinable, type PairMemory } from './memory.ts';
import { as, createStateConfig, does } from './setup.ts';
import { reliefOnRefusal } from './relief.ts';
import { asksForLock, begins, claimDecision, claimWritten } from './reactions-claim.ts';
import { givesBack } from './reactions-lifecycle.ts';
import { heard } from './reactions-peer.ts';
import { needsPeer, saves } from './reactions-rewrite.ts';

/** The tag of every step here. Other states have steps with the same names that don't belong to a claim. */
export const CLAIMING = 'claiming';

type LockTaken = Extract<PairFact, { type: 'lockTaken' }>;

type Exit = Readonly<{ target: string; when?: (memory: PairMemory) => boolean; description?: string }>;

/** Where an abandoned claim leads. `description`: the row of the table, if the target is another state. */
type Exits = Readonly<{
  /** Another server has the lock, or the share can't be reached. The server can retry. */
  later: readonly Exit[];
  /** The server had the lock, but the record does not allow it to claim. */
  mayNot: readonly Exit[];
}>;

/** Makes one transition for each exit, all with the same reaction. */
const exits = (list: readonly Exit[], actions: ReturnType<typeof does>) =>
  list.map(({ target, when, description }) => ({
    target,
    actions,
    ...(when === undefined ? {} : { guard: ({ context }: { context: PairMemory }) => when(context) }),
    ...(description === undefined ? {} : { description }),
  }));

export const resting = createStateConfig({
  tags: CLAIMING,
  entry: does(() => ({ orders: [{ type: 'restJournal' }] })),
  on: {
    journalRested: {
      target: 'locking',
      actions: does((_, fact) => ({ remember: { ids: as(fact, 'journalRested').ids } })),
    },
  },
});

export const saving = createStateConfig({
  tags: CLAIMING,
  entry: does((memory) => saves(memory)),
  on: { recordSaved: 'opening' },
});

/**
 * The state to which a successful claim leads, by its row of the table. `why`: the reason shown to people.
 */
type Begin = Readonly<{ description: string; why: string }>;

/**
 * Appends and syncs the first entry of the epoch. If the record names only this server, the whole journal now
 * counts as committed. Then the server becomes active: with the peer that the claim keeps, alone with a peer
 * that may join, or alone.
 */
export const opening = (begin: Readonly<{ kept: Begin; joinable: Begin; alone: Begin }>) => {
  const leads = ({ description, why }: Begin) => ({
    description,
    actions: does((memory) => begins(memory, why)),
  });
  return createStateConfig({
    tags: CLAIMING,
    entry: does(({ claim, confirmed }) =>
      claim === null || confirmed === null
        ? {}
        : { orders: [{ type: 'openEpoch', ...claim, inSync: confirmed.inSync }] },
    ),
    on: {
      epochOpened: [
        { guard: ({ context }) => needsPeer(context), target: '#ACTIVE.catchingUp', ...leads(begin.kept) },
        { guard: ({ context }) => isJoinable(context), target: '#ACTIVE_SYNC', ...leads(begin.joinable) },
        { target: '#STANDALONE', ...leads(begin.alone) },
      ],
    },
  });
};

/** Takes the lock. The record is read after that, never before. */
export const locking = ({ later, mayNot }: Exits) =>
  createStateConfig({
    tags: CLAIMING,
    entry: does((memory) => ({ orders: [asksForLock(memory, memory.wasPassive || memory.met !== null)] })),
    on: {
      lockTaken: [
        {
          guard: ({ context, event }: { context: PairMemory; event: LockTaken }) =>
            claimDecision(context, event).kind === 'claim',
          target: 'binding',
          actions: does((memory, fact) => {
            const decision = claimDecision(memory, as(fact, 'lockTaken'));
            const intended = decision.kind === 'claim' ? decision.write : null;
            return { remember: { ...heard(memory, fact), intended } };
          }),
        },
        ...exits(
          mayNot,
          does((memory, fact) => {
            const decision = claimDecision(memory, as(fact, 'lockTaken'));
            return givesBack(decision.kind === 'mayNot' ? decision.why : '');
          }),
        ),
      ],
      lockRefused: exits(
        later,
        does(({ relief }, fact) => ({
          remember: {
            why: `the lock is held by ${as(fact, 'lockRefused').holder}`,
            force: null,
            relief: reliefOnRefusal(relief),
          },
        })),
      ),
      shareUnreachable: exits(
        later,
        does((_, fact) => ({ remember: { why: as(fact, 'shareUnreachable').why, force: null } })),
      ),
    },
  });

/**
 * Binds the ports before the record names this server. Otherwise a server that can't be active would remove
 * the other one from the record (REASONS.md G1).
 */
export const binding = ({ later }: Exits) =>
  createStateConfig({
    tags: CLAIMING,
    entry: does(() => ({ orders: [{ type: 'bindPorts' }] })),
    on: {
      portsBound: {
        target: 'writing',
        actions: does(({ intended }) => ({
          // The server has now started a claim of its own, so no active server can take it back as its
          // passive (rule Resume).
          remember: { intended: null, follows: null },
          orders: intended === null ? [] : [intended],
        })),
      },
      portsRefused: exits(
        later,
        does((_, fact) => {
          const back = givesBack(as(fact, 'portsRefused').why);
          return { ...back, remember: { ...back.remember, intended: null, force: null } };
        }),
      ),
    },
  });

/**
 * Waits for the result of the write, which can't be cancelled. Until then, other facts are only remembered.
 */
export const writing = ({ later, mayNot }: Exits) =>
  createStateConfig({
    tags: CLAIMING,
    on: {
      recordWritten: {
        target: 'saving',
        actions: does((_, fact) => claimWritten(as(fact, 'recordWritten').record)),
      },
      recordMovedOn: exits(
        mayNot,
        does(() => givesBack('the record has moved on while it was being claimed')),
      ),
      recordUnresolved: exits(
        later,
        does((_, fact) => ({ remember: { hold: null, force: null, why: as(fact, 'recordUnresolved').why } })),
      ),
    },
  });
