/** Creates a durable subscription for a client that has not connected yet, so that its backlog can be moved here. */
import * as z from 'zod';
import { mqttTopicOf } from '../../base/index.ts';
import { resultSchema } from '../../admin/index.ts';
import { checkSelector } from '../../core/selector/index.ts';
import type { DestinationRefusal } from '../../runtime/connections/index.ts';
import { unconfirmedResult, withCommitTimeout } from '../commit-timeout.ts';
import { queueApiErrors } from '../errors.ts';
import { doneResult, endpoint, refusedResult } from './admin-endpoint.ts';

const refused = (why: string) =>
  refusedResult('LS_QUEUE_SUBSCRIPTION', queueApiErrors.LS_QUEUE_SUBSCRIPTION(why));

const OTHER_OWNER =
  'it belongs to another user. If that is wrong, save its messages with `lockstep queue export`, delete it with `lockstep clients unsubscribe`, and import them after the move';

export const subscriptionEndpoint = endpoint({
  role: 'decide',
  meaning:
    'Creates a durable subscription as its client would, for `lockstep move`. Succeeds if the same one exists, and never replaces another.',
  requestSchema: z.strictObject({
    clientId: z.string().min(1),
    name: z.string().min(1),
    user: z.string().nullable().describe('The user who owns it; null for an anonymous client.'),
    topic: z.string().describe("In ActiveMQ's form, such as `prices.>`."),
    selector: z.string().nullable(),
    isNoLocal: z.boolean(),
    dryRun: z.boolean().optional().describe('True: only checks the request.'),
  }),
  responseSchema: resultSchema({
    queue: z.string().nullable().describe('Its name among the queues; null after `dryRun`.'),
  }),
  needsActive: () => true,
  event: ({ clientId, name, user, topic, dryRun }) =>
    dryRun === true
      ? null
      : { order: 'queue', why: `subscribe ${clientId} ${name} to ${topic} for ${user ?? 'no user'}` },
  handle: async (server, { clientId, name, user, topic, isNoLocal, ...body }) => {
    const { access, destinations } = server;
    const filter = mqttTopicOf(topic, 'activemq');
    const parsed = body.selector?.trim() ? checkSelector(body.selector, 'revised') : null;
    const identity = { type: 'admitted', user, clientId, loginMethod: { kind: 'none' } } as const;
    if (filter === null) return refused('its topic contains + as a level. Use another topic');
    if (parsed !== null && 'why' in parsed) return refused(parsed.why);
    if (user !== null && !access.isKnown(user))
      return refused('its user does not exist. Add it, or name one of `lockstep user list`');
    if (!access.maySubscribe(identity, filter))
      return refused(
        `no rule allows ${user === null ? 'a client without a user' : 'its user'} to subscribe to ${filter}. Name the user of its program, or add a rule`,
      );
    const selector = parsed?.text ?? null;
    const key = { owner: { container: clientId, user }, name, isGlobal: false };
    const found = destinations.subscriptions.find(key);
    if (found !== null)
      return found.filter === filter && found.selector === selector && found.isNoLocal === isNoLocal
        ? doneResult({ queue: found.name })
        : refused('it exists with another topic or selector. Delete it with `lockstep clients unsubscribe`');
    if (body.dryRun === true) return doneResult({ queue: null });
    const opened = await withCommitTimeout(
      server,
      new Promise<string | DestinationRefusal>((resolve) =>
        destinations.subscriptions.open(
          { ...key, filter, selector, isNoLocal, isShared: false },
          {
            done: (result) => {
              if ('refusal' in result) return resolve(result);
              result.release();
              resolve(result.name);
            },
            onDeleted: () => undefined,
          },
        ),
      ),
    );
    if (opened === 'unconfirmed') return unconfirmedResult();
    if (typeof opened === 'string') return doneResult({ queue: opened });
    return refused(opened.refusal === 'notOwner' ? OTHER_OWNER : opened.text);
  },
});
