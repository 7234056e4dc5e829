/** Says for each server whether a change of settings is in use there. */
import * as z from 'zod';
import { serverNameSchema } from '../../admin/index.ts';
import type { ServerName } from '../../base/index.ts';
import type { PlannedChange } from './apply-draft.ts';

export const outcomeSchema = z.object({
  server: serverNameSchema,
  state: z
    .enum(['inUse', 'restart', 'unchanged', 'away', 'stopped'])
    .describe(
      'restart: at least one value waits for a restart. away: the server took no part. stopped: only its file was changed.',
    ),
  text: z.string().describe('The same for people, with the clients that keep an old value for now.'),
});
export type ServerOutcome = Readonly<z.infer<typeof outcomeSchema>>;

/** `changes`: null if the server took no part. */
export function outcomeOf(
  server: ServerName,
  changes: readonly Pick<PlannedChange, 'path' | 'needsRestart'>[] | null,
  delays: readonly string[] = [],
): ServerOutcome {
  if (changes === null)
    return { server, state: 'away', text: `The ${server} is not responding, and keeps its settings.` };
  if (changes.length === 0) return { server, state: 'unchanged', text: `Nothing changes on the ${server}.` };
  const waiting = changes.filter(({ needsRestart }) => needsRestart).map(({ path }) => path.join('.'));
  const others = waiting.length < changes.length ? ' It uses the other new values now.' : '';
  const text =
    waiting.length === 0
      ? `The ${server} uses the new values now.`
      : `The ${server} waits for a restart to use ${waiting.join(', ')}.${others}`;
  return {
    server,
    state: waiting.length === 0 ? 'inUse' : 'restart',
    text: [text, ...delays.map((delay) => `${delay}.`)].join(' '),
  };
}
