/** The body of a request to an HTTP service. Each message has an ID by which the service can recognise a duplicate. */
import type { OutgoingHttpHeaders } from 'node:http';
import type { Forward } from '../options.ts';
import type { OutboundMessage } from '../ports.ts';
import { ForwardRequestBody } from './request-body.ts';
import type { HttpContent } from './http-client.ts';
import { KAFKA_HEADERS } from './kafka.ts';
import type { PayloadFormat, PayloadEncoder } from './payload-encoder.ts';

const TYPES: Readonly<Record<PayloadFormat, string>> = {
  json: 'application/json',
  text: 'text/plain; charset=utf-8',
  base64: 'application/octet-stream',
};

export async function httpContentOf(
  batch: readonly OutboundMessage[],
  form: Forward['http']['body'],
  payloads: PayloadEncoder,
): Promise<HttpContent> {
  const [first] = batch;
  if (form === 'single' && first !== undefined)
    return {
      body: new ForwardRequestBody().add([first.payload]),
      headers: headersOf(first, await payloads.formatOf(first)),
    };
  const isKafka = form === 'kafka';
  const body = new ForwardRequestBody().add(isKafka ? '{"records":[' : '[');
  for (const [n, message] of batch.entries()) {
    const { id, at, mapped, payload } = message;
    const format = await payloads.formatOf(message);
    if (n > 0) body.add(',');
    // The key keeps the messages of a topic in one partition, and therefore in order.
    if (isKafka) body.add(`{"key":${JSON.stringify(mapped)},"value":`);
    const known = JSON.stringify({ id, time: new Date(at).toISOString(), topic: mapped, format });
    body.add(`${known.slice(0, -1)},"payload":`);
    // JSON is sent unchanged, so that large numbers stay exact.
    if (format === 'json') body.add([payload]);
    else body.add('"', await payloads.encoded(message, format), '"');
    body.add(isKafka ? '}}' : '}');
  }
  body.add(isKafka ? ']}' : ']');
  return { body, headers: isKafka ? KAFKA_HEADERS : { 'content-type': TYPES.json } };
}

/** For a request with the payload alone. Topics are encoded as in a URL, because headers have ASCII only. */
const headersOf = ({ id, at, mapped }: OutboundMessage, format: PayloadFormat): OutgoingHttpHeaders => ({
  'content-type': TYPES[format],
  'idempotency-key': id,
  'lockstep-time': new Date(at).toISOString(),
  'lockstep-topic': encodeURI(mapped),
});
