/**
 * ACTIVE: serving, and every acknowledgement waits for the peer. This also applies while the peer catches up
 * after a claim with consent or an interruption of the channel. Source: PROTOCOL.md §2 Consent, Resume; §3.
 */
import { reacquireLockEffects } from './reactions-claim.ts';
import { offerSession, stepDown } from './reactions-lifecycle.ts';
import { contextUpdate, leavesRole } from './reactions-peer.ts';
import { mayResumePassive } from './resume.ts';
import { keepsLock } from './lost-lock.ts';
import { refilling, refills, refillsLater } from './refill-steps.ts';
import { belowSeenEpoch, fenced, listens, offersAnew } from './serving.ts';
import { as, createStateConfig, does } from './machine-setup.ts';
import { givesUpPeer, shrinking } from './shrink-steps.ts';

const shrinks = { target: '#ACTIVE.shrinking', actions: listens } as const;

export const ACTIVE = createStateConfig({
  id: 'ACTIVE',
  initial: 'together',
  on: {
    // `lockLost`, and the results of trying to get the lock back.
    ...keepsLock,
    lockTaken: refillsLater,
    channelUp: [fenced.channelUp, shrinks],
    hellosRenewed: [fenced.hellosRenewed, { actions: listens }],
    peerReported: [
      fenced.peerReported,
      { ...shrinks, guard: ({ context, event }) => leavesRole(context, event) },
      { actions: listens },
    ],
    channelLost: shrinks,
    sessionFailed: shrinks,
    peerLost: { ...shrinks, actions: givesUpPeer },
    diskFailed: fenced.diskFailed,
  },
  states: {
    /**
     * R names the peer, but it may not have the end of this journal. Nothing of that end is committed until
     * the peer reports that it has it.
     */
    catchingUp: {
      entry: does((context) => (context.met === null ? {} : offerSession(context))),
      always: [{ guard: ({ context }) => context.met === null, target: 'shrinking' }, belowSeenEpoch],
      on: { joinerNear: 'levelling', peerReported: offersAnew },
    },
    /**
     * The same for a peer that was already this claim's passive. It is still in its role, and counts as lost
     * if it leaves it.
     */
    resuming: {
      entry: does((context) => {
        const offer = offerSession(context);
        return { ...offer, update: { ...offer.update, isJoined: true } };
      }),
      on: { joinerNear: 'levelling' },
    },
    levelling: {
      entry: does(() => ({ effects: [{ type: 'awaitLevel' }] })),
      on: {
        joinerLevel: {
          target: 'together',
          actions: does(({ confirmed }) => ({
            effects: confirmed === null ? [] : [{ type: 'tellNamed', record: confirmed }],
          })),
        },
      },
    },
    together: {
      entry: does(({ met }) => ({ update: { passiveRun: met?.theirs.incarnation ?? null } })),
      on: {
        lockTaken: refills,
        switchoverAsked: {
          target: 'draining',
          actions: does((_, fact) => {
            const { why, yields = false } = as(fact, 'switchoverAsked');
            return { update: { why: `switchover: ${why}`, yields } };
          }),
        },
      },
    },
    refilling,
    draining: {
      entry: does(() => ({ effects: [{ type: 'drain' }] })),
      on: {
        drained: {
          target: '#WAITING',
          description: 'switchover: drained, handed over',
          actions: does((context) => {
            const end = stepDown(context.why);
            return {
              update: { ...end.update, handsOver: true },
              effects: [...(end.effects ?? []), { type: 'tellHandover', yields: context.yields }],
            };
          }),
        },
      },
      after: {
        handoverTimeout: {
          target: 'together',
          actions: does(({ why }) => ({
            update: { why: `cancelled, because draining took longer than handoverTimeout: ${why}` },
            effects: [{ type: 'undrain' }],
          })),
        },
      },
    },
    shrinking: shrinking({
      written: 'peer lost, shrink written',
      givenUp: 'peer lost, shrink not written or gateway silent',
      resume: {
        guard: ({ context, event }) => mayResumePassive(context, event.theirs),
        target: '#ACTIVE.resuming',
        description: 'the same run of the passive resumes',
        // If the lock was lost while the peer was lost too, nothing has been done about it yet.
        actions: does((context, fact) => ({
          update: { ...contextUpdate(context, fact), why: 'the passive is back' },
          effects: reacquireLockEffects(context),
        })),
      },
    }),
  },
});
