/** Stops a server, or restarts it. The answer is sent first, because the stop closes the operator's connection. */
import * as z from 'zod';
import { AdminFault, adminFaults, type From } from '../../admin/index.ts';
import type { ServerParts } from '../parts.ts';
import { wrongIn } from '../settings/unsaved.ts';
import { order, reason, record } from './order.ts';

const answers = z.object({ pid: z.number().describe('The process that is about to end.') });

export const restartOrder = order({
  role: 'run',
  meaning: 'Restarts the server. It stops, and its service manager starts it again.',
  takes: reason.extend({
    isChecked: z
      .boolean()
      .optional()
      .describe(
        'True if the profile was already checked for the release that will start. Otherwise this server checks it.',
      ),
  }),
  status: 202,
  answers,
  act: async (server, { why, isChecked = false }, from) => {
    if (!server.isStartedAgain) throw new AdminFault('LS_ADMIN_RESTART', adminFaults.LS_ADMIN_RESTART());
    const wrong = isChecked ? null : wrongIn((await server.profileFile.draft([])).faults);
    if (wrong !== null) throw new AdminFault('LS_ADMIN_PROFILE', adminFaults.LS_ADMIN_PROFILE(wrong.message));
    return ending(server, { order: 'restart', why }, from);
  },
});

export const stopOrder = order({
  role: 'decide',
  meaning: 'Stops the server.',
  takes: reason,
  status: 202,
  answers,
  act: (server, { why }, from) => ending(server, { order: 'stop', why }, from),
});

function ending(
  server: ServerParts,
  told: Readonly<{ order: 'stop' | 'restart'; why: string }>,
  { who, afterwards }: From,
): z.infer<typeof answers> {
  afterwards(() => {
    record(server, told, who.name, { kind: 'begun' });
    return server.stop(told.why, told.order === 'restart');
  });
  return { pid: process.pid };
}
