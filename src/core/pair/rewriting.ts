/** The steps by which an active server rewrites the record of its own claim. Source: PROTOCOL.md §2 Shrink, Grow. */
import { takesLock } from './lost-lock.ts';
import { confirms, isOwn, rewrites, saves } from './reactions-rewrite.ts';
import { down, FENCED, type Guarded } from './serving.ts';
import { as, createStateConfig, does } from './setup.ts';

/**
 * The steps by which a server rewrites the record of its own claim, for Shrink and Grow: lock → write → save.
 * They are repeated after a pause as long as the share does not respond. `saved`: the transition that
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
          guard: ({ context, event }: Guarded<'lockTaken'>) => isOwn(context, event),
          target: 'writing',
          actions: does((memory, fact) => rewrites(memory, as(fact, 'lockTaken'), purpose)),
        },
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
        actions: does((_, fact) => confirms(as(fact, 'recordWritten').record)),
      },
      recordUnresolved: { target: 'pausing', actions: does(() => ({ remember: { hold: null } })) },
    },
  }),
  pausing: createStateConfig({ after: { activeInterval: 'locking' } }),
  saving: createStateConfig({
    entry: does((memory) => saves(memory)),
    on: { recordSaved: saved },
  }),
});
