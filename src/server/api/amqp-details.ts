/** The details of an AMQP client in `GET /clients`: its links and its durable subscriptions. */
import * as z from 'zod';
import { listOf, timestamp } from '../../admin/index.ts';
import { unusedSinceOf, type AmqpParts, type ListingDeps } from '../clients/listed-clients.ts';

const ITEMS_MAX = 100;
/** The client chooses the names of its links, and their length is limited only by the size of a frame. */
const TEXT_MAX = 1_000;

export const amqpDetails = z.object({
  connections: z
    .number()
    .describe('Several connections may have the same client ID. `connection` shows the oldest.'),
  linkCount: z.number(),
  links: listOf(
    z.object({
      name: z.string(),
      role: z.enum(['producer', 'consumer', 'browser']),
      address: z
        .string()
        .nullable()
        .describe('Null for a producer that names a destination in each message.'),
      selector: z.string().nullable(),
      credit: z.number().describe('Number of further messages that may be sent now.'),
      unsettled: z
        .number()
        .describe('Messages that a consumer has not acknowledged, or that are not stored yet.'),
    }),
  ).describe(`The first ${ITEMS_MAX} producers and consumers.`),
  durableCount: z.number(),
  durables: listOf(
    z.object({
      name: z.string(),
      queue: z.string().describe('The name of its queue, for `GET /declared-queues` and `POST /browse`.'),
      filter: z.string().describe("Its topic, in MQTT's form."),
      selector: z.string().nullable(),
      messages: z.number(),
      unusedSince: timestamp.nullable().describe('Null while it has a consumer.'),
    }),
  ).describe(`The oldest ${ITEMS_MAX} durable subscriptions.`),
});

const cut = (text: string | null): string | null => text?.slice(0, TEXT_MAX) ?? null;

export function amqpDetailsOf(
  server: ListingDeps,
  { clients, durables }: AmqpParts,
): z.infer<typeof amqpDetails> {
  const links = clients.flatMap((client) => client.links());
  return {
    connections: clients.length,
    linkCount: links.length,
    links: links.slice(0, ITEMS_MAX).map(({ name, role, address, selector, credit, unsettled }) => ({
      ...{ name: name.slice(0, TEXT_MAX), role, address: cut(address), selector: cut(selector) },
      ...{ credit, unsettled },
    })),
    durableCount: durables.length,
    durables: durables.slice(0, ITEMS_MAX).map((durable) => ({
      name: durable.terms?.subscription?.name ?? '',
      queue: durable.name,
      filter: cut(durable.settings.filters[0] ?? null) ?? '',
      selector: cut(durable.terms?.selector ?? null),
      messages: durable.queue.length,
      unusedSince: unusedSinceOf(server, durable),
    })),
  };
}
