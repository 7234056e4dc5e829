/** Returns the status of both servers and the open problems, for the web console and for monitors. */
import * as z from 'zod';
import {
  AdminError,
  adminErrors,
  ROLES,
  serverNameSchema,
  timestamp,
  permissionsShape,
  listOf,
} from '../../admin/index.ts';
import { PROBLEM_AREAS, PROBLEM_SEVERITIES } from '../../base/index.ts';
import { withoutSearchTexts } from '../../core/events/index.ts';
import { FLOW_WORDS, openProblems } from '../../core/verdict/index.ts';
import { otherPageOf, ownPageOf } from '../web-addresses.ts';
import { endpoint } from './admin-endpoint.ts';
import { statusEndpoint } from './status.ts';
import { seesPreviews } from './visibility.ts';

const status = statusEndpoint.responseSchema.nullable().describe('Null: that server is not responding.');

const problem = z.object({
  subject: z.string().describe('Unique in the list.'),
  area: z.enum(PROBLEM_AREAS),
  name: z.string().describe('Of the queue, forward, service, address or repository; otherwise empty.'),
  server: serverNameSchema.nullable().describe('Null unless it concerns only this server.'),
  causes: listOf(z.string()).describe('Its causes, the main one first.'),
  severity: z.enum(PROBLEM_SEVERITIES),
  since: timestamp,
  text: z.string(),
  todo: z.string(),
  command: z.string().describe('Shows more, or takes the next step. May be empty.'),
  holdsMessages: z.boolean(),
});

const problemsShape = {
  flow: z.object({ word: z.enum(FLOW_WORDS), means: z.string() }),
  problems: listOf(problem).describe('The worst first, with up to 100 queues.'),
  more: z.number().describe('Number of further queues with a problem.'),
  info: listOf(
    problem.pick({ subject: true, area: true, causes: true, text: true, todo: true, command: true }),
  )
    .optional()
    .describe('The entries of the level `info`. Absent if there are none.'),
};

export const pairEndpoint = endpoint({
  role: 'look',
  meaning:
    'Returns the state of the pair in one word, with the reason and the next step, and the status of both servers.',
  responseSchema: z.object({
    at: timestamp,
    from: serverNameSchema,
    name: z.string(),
    verdict: z.object({
      word: z.enum(['PROTECTED', 'AT RISK', 'ALONE', 'CATCHING UP', 'DOWN', 'NO ANSWER']),
      means: z.string(),
      why: z.string(),
      todo: z.string(),
      since: timestamp,
    }),
    primary: status,
    secondary: status,
    otherPage: z.string().nullable().describe("Address of the other server's web console."),
    open: z
      .object({ ...problemsShape, todo: z.string().describe('The next step if the pair is not protected.') })
      .describe('The open problems.'),
  }),
  handle: ({ statusFeed }) => statusFeed.complete(),
});

export const problemsEndpoint = endpoint({
  role: 'look',
  meaning: 'Returns whether the pair is protected, whether messages are moving, and the open problems.',
  responseSchema: z.object({
    verdict: pairEndpoint.responseSchema.shape.verdict,
    ...problemsShape,
  }),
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
    otherPage: pairEndpoint.responseSchema.shape.otherPage,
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
