/** Publishes a message for an operator, who needs no MQTT login for that. */
import * as z from 'zod';
import { resultSchema } from '../../admin/index.ts';
import { otherServer } from '../../base/index.ts';
import { sessionLimitsOf } from '../../runtime/connections/index.ts';
import { topicErrors, type OperatorMessage } from '../../runtime/topics/index.ts';
import { withCommitTimeout } from '../commit-timeout.ts';
import { accessApiErrors } from '../errors.ts';
import { endpoint, failedResult, refusedResult } from './admin-endpoint.ts';
import { quotedTopic } from './message-view.ts';

/** Allows for the highest `mqtt.packetSizeMax` in base64, because that option can change while the server runs. */
const BODY_BYTES_MAX = 44 * 1024 ** 2;
const USER_PROPERTIES_MAX = 1_000;

const requestSchema = z
  .strictObject({
    topic: z.string(),
    text: z.string().optional().describe('The payload as text.'),
    payload: z.base64().optional().describe('The payload in base64, instead of `text`.'),
    qos: z.literal([0, 1, 2]).optional().describe('Default: 1.'),
    isRetained: z.boolean().optional(),
    expirySeconds: z.int().min(0).max(0xffff_ffff).optional(),
    properties: z
      .strictObject({
        isText: z
          .boolean()
          .optional()
          .describe('Marks the payload as UTF-8, so that JMS programs get a TextMessage.'),
        contentType: z.string().optional(),
        responseTopic: z.string().optional(),
        correlationData: z.base64().optional(),
        user: z
          .array(z.strictObject({ name: z.string(), value: z.string() }))
          .max(USER_PROPERTIES_MAX)
          .optional(),
      })
      .optional()
      .describe('The properties of MQTT 5.'),
  })
  .refine(({ text, payload }) => (text === undefined) !== (payload === undefined));

export const publishEndpoint = endpoint({
  role: 'decide',
  meaning:
    'Publishes a message with the limits of a client, but without its rules, and answers when it is committed.',
  requestSchema,
  expectedBody: `topic, either text or payload (in base64), and optionally qos, isRetained, expirySeconds and properties (with up to ${USER_PROPERTIES_MAX} user properties)`,
  bodyBytesMax: () => BODY_BYTES_MAX,
  responseSchema: resultSchema({
    isMatched: z.boolean().describe('True if a subscriber or a queue got it.'),
  }),
  needsActive: () => true,
  event: ({ topic, isRetained = false }) => ({
    order: 'publish',
    why: `to ${quotedTopic(topic)}${isRetained ? ', retained' : ''}`,
  }),
  handle: async (server, body, { principal }) => {
    const { publisher, profile, pair } = server;
    const result = await withCommitTimeout(
      server,
      publisher.publish(messageOf(body), sessionLimitsOf(profile.mqtt), principal.name),
    );
    if (result === 'unconfirmed')
      return failedResult(
        'LS_TOPIC_UNCONFIRMED',
        topicErrors.LS_TOPIC_UNCONFIRMED('the message may or may not have been published'),
      );
    if (result !== 'inactive') return result;
    const me = profile.server;
    return refusedResult(
      'LS_ACCESS_ELSEWHERE',
      accessApiErrors.LS_ACCESS_ELSEWHERE(me, pair.state, otherServer(me)),
    );
  },
});

function messageOf(body: z.infer<typeof requestSchema>): OperatorMessage {
  const {
    topic,
    text = '',
    payload,
    qos = 1,
    isRetained = false,
    expirySeconds = null,
    properties = {},
  } = body;
  const { isText = false, contentType = null, responseTopic = null, correlationData, user = [] } = properties;
  return {
    ...{ topic, qos, isRetained, expirySeconds },
    payload: payload === undefined ? Buffer.from(text) : Buffer.from(payload, 'base64'),
    properties: {
      ...{ isText, contentType, responseTopic, user },
      correlationData: correlationData === undefined ? null : Buffer.from(correlationData, 'base64'),
    },
  };
}
