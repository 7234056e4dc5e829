/** The steps by which an active server rewrites the record of its own claim. Source: PROTOCOL.md §2 Shrink, Grow. */
import { discountsLock, findsDamage, takesLock } from './lost-lock.ts';
import { confirmRecord, isOwnRecord, rewriteRecord, saveRecord } from './reactions-rewrite.ts';
import { down, FENCED, type GuardArgs } from './serving.ts';
import { as, createStateConfig, does } from './machine-setup.ts';

/**
 * The steps by which a server rewrites the record of its own claim, for Shrink and Grow: lock → write → save.
 * They are repeated after a pause as long as the share does not respond or is damaged. `saved`: the transition that
 * follows.
 */
export const rewriting = (
  purpose: 'shrink' | 'grow',
  saved: Readonly<{ target: string; description: string; actions: ReturnType<typeof does> }>,
) => ({
  locking: createStateConfig({
    entry: takesLock,
    on: {
      lockTaken: [
        {
          guard: ({ context, event }: GuardArgs<'lockTaken'>) => isOwnRecord(context, event),
          target: 'writing',
          actions: does((context, fact) => rewriteRecord(context, as(fact, 'lockTaken'), purpose)),
        },
        { guard: findsDamage, target: 'pausing', actions: discountsLock },
        { target: '#WAITING', description: FENCED, actions: down('the record has moved on') },
      ],
      lockRefused: 'pausing',
      shareUnreachable: 'pausing',
    },
  }),
  writing: createStateConfig({
    on: {
      recordWritten: {
        target: 'saving',
        actions: does((_, fact) => confirmRecord(as(fact, 'recordWritten').record)),
      },
      recordUnresolved: { target: 'pausing', actions: discountsLock },
    },
  }),
  pausing: createStateConfig({ after: { activeInterval: 'locking' } }),
  saving: createStateConfig({
    entry: does((context) => saveRecord(context)),
    on: { recordSaved: saved },
  }),
});
