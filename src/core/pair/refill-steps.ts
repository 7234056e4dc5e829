/**
 * The steps of a refill, within ACTIVE, by which a server writes its record again at a witness: ask the passive →
 * write → read it back. Clients notice nothing, because both stores stay required. Source: PROTOCOL.md §2 Refill.
 */
import { discountsLock, keepsLock, retriesLock, retriesLockSlowly, takesLock } from './lost-lock.ts';
import { refillOf, whyNoRefill } from './refill.ts';
import type { GuardArgs } from './serving.ts';
import { as, createStateConfig, does } from './machine-setup.ts';

const guard = ({ context, event }: GuardArgs<'lockTaken'>): boolean => refillOf(context, event) !== null;

/** Begins a refill, during which the lock does not count as held. */
export const refills = {
  guard,
  target: '#ACTIVE.refilling',
  actions: does((context, fact) => ({
    update: { hold: null, intended: refillOf(context, as(fact, 'lockTaken')) },
  })),
} as const;

/** Handles the lock in the other steps of ACTIVE, where a refill has to wait. */
export const refillsLater = [
  { guard, actions: [discountsLock, retriesLock] },
  ...keepsLock.lockTaken,
] as const;

const again = { target: '#ACTIVE.together', actions: retriesLock } as const;

export const refilling = createStateConfig({
  initial: 'proving',
  exit: does(() => ({ update: { intended: null } })),
  states: {
    /** Only one request is open at a time, so the passive has answered after this hold was taken. */
    proving: {
      entry: does(() => ({ effects: [{ type: 'proveJoiner' }] })),
      on: {
        joinerProved: [
          {
            guard: ({ context, event }) => whyNoRefill(context, event.proof.share) === null,
            target: 'writing',
          },
          {
            target: '#ACTIVE.together',
            actions: [
              does((context, fact) => ({
                effects: [
                  {
                    type: 'warn',
                    code: 'LS_PAIR_REFILL_WAITS',
                    text: `the witness does not have the pair's record, and it can't be written yet: ${
                      whyNoRefill(context, as(fact, 'joinerProved').proof.share) ?? ''
                    }`,
                  },
                ],
              })),
              retriesLockSlowly,
            ],
          },
        ],
      },
    },
    writing: {
      entry: does(({ intended }) => ({ effects: intended === null ? [] : [intended] })),
      on: {
        // Reading the record under the lock saves it as `recordSeen`, and makes the lock count again.
        recordWritten: {
          target: '#ACTIVE.together',
          actions: [
            does((_, fact) => {
              const { record } = as(fact, 'recordWritten');
              const text =
                "the witness had lost the pair's record, or had a damaged or old one; the record has been written again";
              return {
                update: { confirmed: record },
                effects: [
                  { type: 'tellNamed', record },
                  { type: 'warn', code: 'LS_PAIR_RECORD_REFILLED', text },
                ],
              };
            }),
            takesLock,
          ],
        },
        recordMovedOn: again,
        recordUnresolved: again,
      },
    },
  },
});
