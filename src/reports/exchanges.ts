/** The schemas of exchanges, bindings and declared queues, in the API and in the file of `lockstep exchange add`. */
import * as z from 'zod';
import { listOf } from './schema.ts';

export const argumentsSchema = listOf(z.tuple([z.string(), z.string()]).readonly()).describe(
  'Pairs of a name and its value as JSON, such as `["x-match", "\\"any\\""]`.',
);

export const exchangeSchema = z.strictObject({
  name: z.string().describe('With the prefix of its virtual host, such as `billing/orders`.'),
  type: z.enum(['direct', 'fanout', 'topic', 'headers']),
  isDurable: z.boolean().describe('Programs must declare the same. The pair stores every exchange.'),
  isAutoDelete: z.boolean().describe('It ends with its last binding.'),
  isInternal: z.boolean().describe("Clients can't publish to it."),
  alternate: z.string().nullable().describe('The exchange that gets the messages which match no binding.'),
  arguments: argumentsSchema,
});

export const bindingSchema = z.strictObject({
  source: z.string().describe('The name of an exchange.'),
  target: z.strictObject({ kind: z.enum(['queue', 'exchange']), name: z.string() }),
  key: z.string(),
  arguments: argumentsSchema,
});

export const queueDeclarationSchema = z.strictObject({
  isDurable: z.boolean(),
  isAutoDelete: z.boolean(),
  arguments: argumentsSchema,
});

export const declarationsSchema = z.strictObject({
  exchanges: listOf(exchangeSchema),
  queues: listOf(queueDeclarationSchema.extend({ name: z.string() })).describe(
    'Each is created as if an AMQP 0-9-1 client had declared it.',
  ),
  bindings: listOf(bindingSchema),
});
export type DeclarationLists = z.infer<typeof declarationsSchema>;
