/** Defines the endpoints that list, test and mute triggers. A mute applies to both servers. */
import * as z from 'zod';
import { listOf, report, time } from '../../admin/index.ts';
import { serves } from '../../core/pair/index.ts';
import { MUTE_MS_MAX, MUTES_NOTE, mutesText, spanText, type Mutes } from '../../core/triggers/index.ts';
import { triggerOrderFaults } from '../faults.ts';
import { mutesOf } from '../watch/triggers.ts';
import { done, order, refused, refusedNow } from './order.ts';

export const triggersPage = order({
  role: 'look',
  meaning: 'Lists the triggers of this server and the results of their alerts.',
  answers: z.object({
    isServing: z.boolean(),
    triggers: listOf(
      z.object({
        name: z.string(),
        when: z.string().describe('The event and its conditions.'),
        ways: listOf(
          z.object({
            way: z.enum(['email', 'script', 'webhook', 'message']),
            to: z.string().describe('Addresses, a program, a host or a topic, without secrets.'),
            owed: z.number().describe('Number of alerts that are still to be sent.'),
            latest: z
              .object({
                is: z.enum(['sent', 'waits', 'lost']).describe('waits: will be retried. lost: will not.'),
                at: time,
                why: z.string(),
                sentAt: time.nullable().describe('When an alert was last sent; null if never.'),
              })
              .nullable(),
          }),
        ),
        muted: z.object({ until: time, by: z.string(), why: z.string() }).nullable(),
      }),
    ),
  }),
  act: ({ pair, triggers }) => ({ isServing: serves(pair.state), triggers: triggers.listing() }),
});

export const triggerTest = order({
  role: 'run',
  meaning: 'Sends a test to all recipients of a trigger.',
  takes: z.object({ name: z.string().min(1) }),
  answers: report({ ways: listOf(z.object({ way: z.string(), why: z.string().nullable() })) }),
  act: async ({ triggers }, { name }) => {
    const found = await triggers.sample(name);
    if (found === null) return refusedNow(`the profile of this server has no trigger ${name}`);
    const ways = found.map(({ way, delivery }) => ({
      way,
      why: delivery.kind === 'sent' ? null : delivery.why,
    }));
    return done({ ways });
  },
});

export const triggerOrder = order({
  role: 'run',
  meaning: 'Mutes or unmutes a trigger.',
  takes: z.discriminatedUnion('type', [
    z.object({
      type: z.literal('mute'),
      name: z.string(),
      forMs: z.number().min(1).max(MUTE_MS_MAX).describe('Duration in milliseconds; one week at most.'),
      why: z.string(),
    }),
    z.object({ type: z.literal('unmute'), name: z.string(), why: z.string() }),
  ]),
  wanted: 'a command for triggers',
  answers: report({
    until: time.nullable().describe('End of the mute; null if the trigger is not muted.'),
    wasSo: z.boolean().describe('The trigger was already in this state.'),
  }),
  needsActive: () => true,
  event: (asked) => {
    const what =
      asked.type === 'mute' ? `mute ${asked.name} for ${spanText(asked.forMs)}` : `unmute ${asked.name}`;
    return { order: 'trigger', why: `${what}: ${asked.why}` };
  },
  act: ({ profile, notes, changes, clock }, asked, { who }) =>
    changes.inTurn(MUTES_NOTE, async () => {
      const { name, why } = asked;
      if (!Object.hasOwn(profile.triggers, name))
        return refused('LS_TRIGGER_UNKNOWN', triggerOrderFaults.LS_TRIGGER_UNKNOWN(name));
      const now = clock.wall();
      const { [name]: former, ...others } = mutesOf(notes, clock);
      if (asked.type === 'unmute' && former === undefined) return done({ until: null, wasSo: true });
      const until = asked.type === 'mute' ? now + asked.forMs : null;
      const mutes: Mutes = until === null ? others : { ...others, [name]: { until, by: who.name, why } };
      // The metadata key expires with the last mute.
      const lastMs = Math.max(0, ...Object.values(mutes).map((mute) => mute.until - now));
      const fault = await changes.write(MUTES_NOTE, mutesText(mutes), lastMs === 0 ? null : lastMs);
      return fault ?? done({ until, wasSo: false });
    }),
});
