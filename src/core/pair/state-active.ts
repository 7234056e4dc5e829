/**
 * ACTIVE: serving, and every acknowledgement waits for the peer. This also applies while the peer catches up
 * after a claim with consent or an interruption of the channel. Source: PROTOCOL.md §2 Consent, Resume; §3.
 */
import { regainsLock } from './reactions-claim.ts';
import { offersSession, standsDown } from './reactions-lifecycle.ts';
import { heard, leavesRole } from './reactions-peer.ts';
import { mayTakeBack } from './resume.ts';
import { keepsLock } from './lost-lock.ts';
import { refilling, refills, refillsLater } from './refilling.ts';
import { fenced, listens, offersAnew } from './serving.ts';
import { as, createStateConfig, does } from './setup.ts';
import { shrinking } from './shrinking.ts';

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
    peerLost: shrinks,
    diskFailed: fenced.diskFailed,
  },
  states: {
    /**
     * R names the peer, but it may not have the end of this journal. Nothing of that end is committed until
     * the peer reports that it has it.
     */
    catchingUp: {
      entry: does((memory) => (memory.met === null ? {} : offersSession(memory))),
      always: { guard: ({ context }) => context.met === null, target: 'shrinking' },
      on: { joinerNear: 'levelling', peerReported: offersAnew },
    },
    /**
     * The same for a peer that was already this claim's passive. It is still in its role, and counts as lost
     * if it leaves it.
     */
    resuming: {
      entry: does((memory) => {
        const offer = offersSession(memory);
        return { ...offer, remember: { ...offer.remember, isJoined: true } };
      }),
      on: { joinerNear: 'levelling' },
    },
    levelling: {
      entry: does(() => ({ orders: [{ type: 'awaitLevel' }] })),
      on: {
        joinerLevel: {
          target: 'together',
          actions: does(({ confirmed }) => ({
            orders: confirmed === null ? [] : [{ type: 'tellNamed', record: confirmed }],
          })),
        },
      },
    },
    together: {
      entry: does(({ met }) => ({ remember: { passiveRun: met?.theirs.incarnation ?? null } })),
      on: {
        lockTaken: refills,
        switchoverAsked: {
          target: 'draining',
          actions: does((_, fact) => ({
            remember: { why: `switchover: ${as(fact, 'switchoverAsked').why}` },
          })),
        },
      },
    },
    refilling,
    draining: {
      entry: does(() => ({ orders: [{ type: 'drain' }] })),
      on: {
        drained: {
          target: '#WAITING',
          description: 'switchover: drained, handed over',
          actions: does((memory) => {
            const end = standsDown(memory.why);
            return {
              remember: { ...end.remember, handsOver: true },
              orders: [...(end.orders ?? []), { type: 'tellHandover' }],
            };
          }),
        },
      },
      after: {
        handoverTimeout: {
          target: 'together',
          actions: does(({ why }) => ({
            remember: { why: `cancelled, because draining took longer than handoverTimeout: ${why}` },
            orders: [{ type: 'undrain' }],
          })),
        },
      },
    },
    shrinking: shrinking({
      written: 'peer lost, shrink written',
      givenUp: 'peer lost, shrink not written or gateway silent',
      takesBack: {
        guard: ({ context, event }) => mayTakeBack(context, event.theirs),
        target: '#ACTIVE.resuming',
        description: 'the same run of the passive resumes',
        // If the lock was lost while the peer was lost too, nothing has been done about it yet.
        actions: does((memory, fact) => ({
          remember: { ...heard(memory, fact), why: 'the passive is back' },
          orders: regainsLock(memory),
        })),
      },
    }),
  },
});
