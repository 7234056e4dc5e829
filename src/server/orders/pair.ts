/** Returns the status of both servers, for the web console and for monitors. */
import * as z from 'zod';
import { AdminFault, adminFaults, serverName, time } from '../../admin/index.ts';
import { webAddress } from '../web/addresses.ts';
import { order } from './order.ts';
import { statusPage } from './status.ts';

const status = statusPage.answers.nullable().describe('Null: that server is not responding.');

export const pairPage = order({
  role: 'look',
  meaning:
    'Returns the state of the pair in one word, with the reason and the next step, and the status of both servers.',
  answers: z.object({
    at: time,
    from: serverName,
    name: z.string(),
    verdict: z.object({
      word: z.enum(['PROTECTED', 'AT RISK', 'ALONE', 'CATCHING UP', 'DOWN', 'NO ANSWER']),
      means: z.string(),
      why: z.string(),
      todo: z.string(),
      since: time,
    }),
    primary: status,
    secondary: status,
    otherPage: z.string().nullable().describe("Address of the other server's web console."),
  }),
  act: ({ watch }) => watch.now(),
});

export const watchPage = order({
  role: 'look',
  meaning:
    'Streams the state of the pair each second and after each change, as JSON lines: `{"pair": …}`. Events are sent in between: `{"event": …}`.',
  answers: 'application/x-ndjson',
  act: ({ watch }) => {
    const found = watch.watch();
    if (found === null) throw new AdminFault('LS_ADMIN_VIEWERS', adminFaults.LS_ADMIN_VIEWERS());
    return found;
  },
});

export const webLink = order({
  role: 'decide',
  meaning: 'Creates a sign-in link for the web console. It works once and expires after ten minutes.',
  takes: z.strictObject({}),
  answers: z.object({ url: z.string().nullable().describe('Null: this server has no web console.') }),
  act: ({ profile, passes }, _, { who }) => {
    const { host, port, address } = profile.web;
    const url = port === 0 ? null : `${webAddress(host, port, address)}/#in=${passes.linkFor(who)}`;
    return { url };
  },
});
