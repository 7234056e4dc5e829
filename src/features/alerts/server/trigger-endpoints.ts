/** Defines the endpoints that list, test and mute triggers. A mute applies to both servers. */
import * as z from 'zod';
import { listOf, resultSchema, timestamp } from '../../../admin/index.ts';
import { exactDurationText } from '../../../base/index.ts';
import { serves } from '../../../core/pair/index.ts';
import { offInQuarantine } from '../../../core/verdict/index.ts';
import { MUTE_MS_MAX, MUTES_KEY, mutesText, type Mutes } from '../core/index.ts';
import { triggerApiErrors } from '../../../server/errors.ts';
import { triggerSchema } from '../../../reports/index.ts';
import { mutesOf } from './open-triggers.ts';
import {
  doneResult,
  endpoint,
  refusedResult,
  refusedInThisState,
} from '../../../server/api/admin-endpoint.ts';

export const triggersEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists the triggers of this server and the results of their alerts.',
  responseSchema: z.object({
    isServing: z.boolean(),
    triggers: listOf(triggerSchema),
    isQuarantined: z.boolean().optional().describe('True: the pair is in quarantine, so the list is empty.'),
  }),
  handle: ({ pair, triggers, quarantine }) => ({
    isServing: serves(pair.state),
    triggers: triggers.list(),
    ...(quarantine.current && { isQuarantined: true }),
  }),
});

export const triggerTestEndpoint = endpoint({
  role: 'run',
  meaning: 'Sends a test to all recipients of a trigger.',
  requestSchema: z.object({ name: z.string().min(1) }),
  responseSchema: resultSchema({ ways: listOf(z.object({ way: z.string(), why: z.string().nullable() })) }),
  handle: async ({ triggers, quarantine }, { name }) => {
    if (quarantine.current !== null) return refusedInThisState(offInQuarantine('triggers'));
    const found = await triggers.sendTest(name);
    if (found === null) return refusedInThisState(`the profile of this server has no trigger ${name}`);
    const ways = found.map(({ way, delivery }) => ({
      way,
      why: delivery.kind === 'sent' ? null : delivery.why,
    }));
    return doneResult({ ways });
  },
});

export const triggerMuteEndpoint = endpoint({
  role: 'run',
  meaning: 'Mutes or unmutes a trigger.',
  requestSchema: z.discriminatedUnion('type', [
    z.object({
      type: z.literal('mute'),
      name: z.string(),
      forMs: z.number().min(1).max(MUTE_MS_MAX).describe('Duration in milliseconds; one week at most.'),
      why: z.string(),
    }),
    z.object({ type: z.literal('unmute'), name: z.string(), why: z.string() }),
  ]),
  expectedBody: 'a command for triggers',
  responseSchema: resultSchema({
    until: timestamp.nullable().describe('End of the mute; null if the trigger is not muted.'),
    wasSo: z.boolean().describe('The trigger was already in this state.'),
  }),
  needsActive: () => true,
  event: (body) => {
    const what =
      body.type === 'mute' ? `mute ${body.name} for ${exactDurationText(body.forMs)}` : `unmute ${body.name}`;
    return { order: 'trigger', why: `${what}: ${body.why}` };
  },
  handle: ({ profile, metadata, changes, clock }, body, { principal }) =>
    changes.serialised(MUTES_KEY, async () => {
      const { name, why } = body;
      if (!Object.hasOwn(profile.triggers, name))
        return refusedResult('LS_TRIGGER_UNKNOWN', triggerApiErrors.LS_TRIGGER_UNKNOWN(name));
      const now = clock.wall();
      const { [name]: previous, ...others } = mutesOf(metadata, clock);
      if (body.type === 'unmute' && previous === undefined) return doneResult({ until: null, wasSo: true });
      const until = body.type === 'mute' ? now + body.forMs : null;
      const mutes: Mutes =
        until === null ? others : { ...others, [name]: { until, by: principal.name, why } };
      // The metadata key expires with the last mute.
      const lastMs = Math.max(0, ...Object.values(mutes).map((mute) => mute.until - now));
      const failure = await changes.write(MUTES_KEY, mutesText(mutes), lastMs === 0 ? null : lastMs);
      return failure ?? doneResult({ until, wasSo: false });
    }),
});
