/** A message as operators see it. */
import * as z from 'zod';
import { listOf, timestamp, type Report } from './schema.ts';

export const messageSchema = z.object({
  topic: z.string(),
  at: timestamp.nullable().describe('When it arrived; null if that was not recorded.'),
  bytes: z.number().describe('Size of the whole payload.'),
  qos: z.number(),
  isRetained: z.boolean().describe('True if it was published with the retain flag.'),
  expiresAt: timestamp.nullable(),
  format: z
    .literal('amqp')
    .optional()
    .describe('Absent for MQTT. Payload and properties are shown as MQTT clients get them.'),
  publication: z
    .object({ exchange: z.string(), key: z.string() })
    .optional()
    .describe('The exchange and the routing key, if it has come through an exchange.'),
  deliverAt: timestamp.optional().describe('End of its delivery delay, if it has one.'),
  jms: z
    .object({
      type: z.string().describe('For example `TextMessage`.'),
      destination: z.string(),
      messageId: z.string().nullable(),
      correlationId: z.string().nullable(),
      replyTo: z.string().nullable(),
      jmsType: z.string().nullable(),
      timestamp: timestamp.nullable(),
      isPersistent: z.boolean(),
      priority: z.number(),
      properties: listOf(z.object({ name: z.string(), type: z.string(), value: z.string() })),
      isCut: z.boolean().describe('True if the message has more properties than these.'),
    })
    .optional()
    .describe('An AMQP message as a JMS consumer sees it.'),
  properties: z
    .object({
      isText: z.boolean().describe('True if the payload is marked as UTF-8.'),
      contentType: z.string().nullable(),
      responseTopic: z.string().nullable(),
      correlationData: z.string().nullable().describe('In base64.'),
      user: listOf(z.object({ name: z.string(), value: z.string() })),
      isCut: z.boolean().describe('True if the message has more properties than these.'),
    })
    .describe('The properties of MQTT 5.'),
  payload: z.string().describe('In base64.'),
  isCut: z.boolean().describe('True if `payload` is only the start of the payload.'),
});
export type MessageView = Report<typeof messageSchema>;
export type JmsView = NonNullable<MessageView['jms']>;
