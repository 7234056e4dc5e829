/** Returns the status of both servers and the open problems, for the web console and for monitors. */
import * as z from 'zod';
import {
  AdminError,
  adminErrors,
  ROLES,
  serverNameSchema,
  timestamp,
  permissionsShape,
} from '../../admin/index.ts';
import { withoutSearchTexts } from '../../core/events/index.ts';
import { openProblems } from '../../core/verdict/index.ts';
import { otherPageOf, ownPageOf } from '../web-addresses.ts';
import { openProblemsSchema, pairSchema } from '../../reports/index.ts';
import { endpoint } from './admin-endpoint.ts';
import { statusEndpoint } from './status.ts';
import { seesPreviews } from './visibility.ts';

export const pairEndpoint = endpoint({
  role: 'look',
  meaning:
    'Returns the state of the pair in one word, with the reason and the next step, and the status of both servers.',
  responseSchema: pairSchema,
  handle: ({ statusFeed }) => statusFeed.complete(),
});

export const problemsEndpoint = endpoint({
  role: 'look',
  meaning: 'Returns whether the pair is protected, whether messages are moving, and the open problems.',
  responseSchema: z.object({ verdict: pairSchema.shape.verdict, ...openProblemsSchema.shape }),
  handle: async ({ statusFeed }) => {
    const pair = await statusFeed.current();
    return { verdict: pair.verdict, ...openProblems(pair, pair.at) };
  },
});

export const watchEndpoint = endpoint({
  role: 'look',
  meaning:
    'Streams the state of the pair each second and after each change, as JSON lines: `{"pair": …}`. Events are sent in between: `{"event": …}`.',
  query: statusEndpoint.query,
  responseSchema: 'application/x-ndjson',
  handle: (server, _, { query, principal }) => {
    const found = server.statusFeed.subscribe(query.get('queues') !== 'worst', (event) =>
      seesPreviews(server, principal) ? event : withoutSearchTexts(event),
    );
    if (found === null) throw new AdminError('LS_ADMIN_VIEWERS', adminErrors.LS_ADMIN_VIEWERS());
    return found;
  },
});

export const whoamiEndpoint = endpoint({
  role: 'none',
  meaning: "Returns the sender's own name, role and grants, and which server is active.",
  responseSchema: z.object({
    name: z.string(),
    ...permissionsShape,
    pair: z.string(),
    from: serverNameSchema,
    state: z.string(),
    otherState: z.string(),
    pairTime: timestamp,
    otherPage: pairSchema.shape.otherPage,
  }),
  handle: ({ profile, pair, queueMeter }, _, { principal: { name, role, grants } }) => ({
    ...{ name, role, grants },
    pair: profile.pair.name,
    from: profile.server,
    state: pair.state,
    otherState: pair.peerState,
    pairTime: queueMeter.now(),
    otherPage: otherPageOf(profile),
  }),
});

export const webLinkEndpoint = endpoint({
  role: 'decide',
  meaning: 'Creates a sign-in link for the web console. It works once and expires after ten minutes.',
  requestSchema: z.strictObject({}),
  responseSchema: z.object({ url: z.string().nullable().describe('Null: this server has no web console.') }),
  handle: async ({ profile, certificates, webSessions }, _, { principal }) => {
    if (profile.web.port === 0) return { url: null };
    const [certificate = null] = [certificates[0]?.current.usual.cert ?? []].flat();
    return { url: `${await ownPageOf(profile, certificate)}/#in=${webSessions.createLoginLink(principal)}` };
  },
});

export const webSessionEndpoint = endpoint({
  role: 'decide',
  meaning:
    'Uses a sign-in link of this server. The other server sends this request if both web consoles have the same address.',
  requestSchema: z.strictObject({ link: z.string().describe('The code at the end of the link.') }),
  responseSchema: z.object({
    session: z
      .object({ pass: z.string(), until: timestamp, name: z.string(), role: z.enum(ROLES) })
      .nullable()
      .describe('Null: the link is not valid.'),
  }),
  handle: async ({ webSessions }, { link }) => {
    const principal = await webSessions.redeemLoginLink(link);
    return { session: principal === null ? null : webSessions.issue(principal) };
  },
});
