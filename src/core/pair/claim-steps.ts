/**
 * The steps of a claim as substates, shared by WAITING and PASSIVE: rest → lock → bind → write → save → open.
 * Each step waits for one answer. The caller determines where a server can still turn back, and to which
 * state. Source: PROTOCOL.md §2 Claim (Order).
 */
import { otherServer } from '../../base/index.ts';
import type { PairFact } from './facts.ts';
import { isJoinable, type PairContext } from './context.ts';
import { as, createStateConfig, does } from './machine-setup.ts';
import { reliefOnRefusal } from './relief.ts';
import { takeLockEffect, becomeActive, claimDecision, claimWritten } from './reactions-claim.ts';
import { releaseLock } from './reactions-lifecycle.ts';
import { contextUpdate } from './reactions-peer.ts';
import { needsPeer, saveRecord } from './reactions-rewrite.ts';

/** The tag of every step here. Other states have steps with the same names that don't belong to a claim. */
export const CLAIMING = 'claiming';

type LockTaken = Extract<PairFact, { type: 'lockTaken' }>;

type Exit = Readonly<{ target: string; when?: (context: PairContext) => boolean; description?: string }>;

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
    ...(when === undefined ? {} : { guard: ({ context }: { context: PairContext }) => when(context) }),
    ...(description === undefined ? {} : { description }),
  }));

export const resting = createStateConfig({
  tags: CLAIMING,
  entry: does(() => ({ effects: [{ type: 'restJournal' }] })),
  on: {
    journalRested: {
      target: 'locking',
      actions: does((_, fact) => ({ update: { ids: as(fact, 'journalRested').ids } })),
    },
  },
});

export const saving = createStateConfig({
  tags: CLAIMING,
  entry: does((context) => saveRecord(context)),
  on: { recordSaved: 'opening' },
});

/**
 * The state to which a successful claim leads, by its row of the table. `why`: the reason shown to people.
 */
type ClaimTarget = Readonly<{ description: string; why: string }>;

/**
 * Appends and syncs the first entry of the epoch. If the record names only this server, the whole journal now
 * counts as committed. Then the server becomes active: with the peer that the claim keeps, alone with a peer
 * that may join, or alone.
 */
export const opening = (
  begin: Readonly<{ kept: ClaimTarget; joinable: ClaimTarget; alone: ClaimTarget }>,
) => {
  const leads = ({ description, why }: ClaimTarget) => ({
    description,
    actions: does((context) => becomeActive(context, why)),
  });
  return createStateConfig({
    tags: CLAIMING,
    entry: does(({ claim, confirmed }) =>
      claim === null || confirmed === null
        ? {}
        : { effects: [{ type: 'openEpoch', ...claim, inSync: confirmed.inSync }] },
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
    entry: does((context) => ({
      effects: [takeLockEffect(context, context.wasPassive || context.met !== null)],
    })),
    on: {
      lockTaken: [
        {
          guard: ({ context, event }: { context: PairContext; event: LockTaken }) =>
            claimDecision(context, event).kind === 'claim',
          target: 'binding',
          actions: does((context, fact) => {
            const decision = claimDecision(context, as(fact, 'lockTaken'));
            const intended = decision.kind === 'claim' ? decision.write : null;
            return { update: { ...contextUpdate(context, fact), intended } };
          }),
        },
        ...exits(
          mayNot,
          does((context, fact) => {
            const decision = claimDecision(context, as(fact, 'lockTaken'));
            return releaseLock(decision.kind === 'mayNot' ? decision.why : '');
          }),
        ),
      ],
      lockRefused: exits(
        later,
        does(({ me, relief }, fact) => ({
          update: {
            why: `the lock is held by ${as(fact, 'lockRefused').holder === otherServer(me) ? otherServer(me) : 'another process'}`,
            force: null,
            relief: reliefOnRefusal(relief),
          },
        })),
      ),
      shareUnreachable: exits(
        later,
        does((_, fact) => ({ update: { why: as(fact, 'shareUnreachable').why, force: null } })),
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
    entry: does(() => ({ effects: [{ type: 'bindPorts' }] })),
    on: {
      portsBound: {
        target: 'writing',
        actions: does(({ intended }) => ({
          // The server has now started a claim of its own, so no active server can take it back as its
          // passive (rule Resume).
          update: { intended: null, follows: null },
          effects: intended === null ? [] : [intended],
        })),
      },
      portsRefused: exits(
        later,
        does((_, fact) => {
          const back = releaseLock(as(fact, 'portsRefused').why);
          return { ...back, update: { ...back.update, intended: null, force: null } };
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
        does(() => releaseLock('the record has moved on while it was being claimed')),
      ),
      recordUnresolved: exits(
        later,
        does((_, fact) => ({ update: { hold: null, force: null, why: as(fact, 'recordUnresolved').why } })),
      ),
    },
  });
