/**
 * The responses of the REST bridges of Kafka. Confluent REST Proxy and Strimzi list each record in the order of the
 * request. Redpanda lists each partition, with Kafka's own error code and the offset -1 if it has failed. Source: API
 * v2 of Confluent REST Proxy, "POST /topics/(topic_name)"; Kafka's protocol guide, "Error Codes".
 */
import type { ForwardFailure } from '../core/index.ts';
import type { PutResult } from '../ports.ts';
import type { HttpService } from './http-status.ts';
import { scanJson } from './json-scan.ts';
import { setupFailure, forwardFailure } from './failures.ts';

export const KAFKA_HEADERS = {
  'content-type': 'application/vnd.kafka.json.v2+json',
  accept: 'application/vnd.kafka.v2+json, application/json',
};

type Entry = Readonly<Partial<Record<'partition' | 'offset' | 'error_code' | 'error' | 'message', unknown>>>;

/** Of several errors in one response, the first kind counts. So no message is blamed while Kafka itself is failing. */
const KINDS = ['setUp', 'unavailable', 'unclear', 'message'] as const;
type Codes = Readonly<Partial<Record<(typeof KINDS)[number], readonly number[]>>>;

const CONFLUENT_RETRIABLE = 50003;

/** Confluent's manual has 1 and 2, and its program 50002 and 50003. Strimzi uses the status codes of HTTP. */
const BRIDGE_CODES: Codes = {
  setUp: [401, 403, 404, 40101, 40301, 40401, 40402],
  unavailable: [2, 408, 429, 503, 504, CONFLUENT_RETRIABLE],
  message: [1, 400, 413, 422, 50002],
};

const KAFKA_CODES: Codes = {
  // An invalid topic, or a missing permission.
  setUp: [17, 29, 31, 58],
  // Leaders, replicas, coordinators, disks, timeouts and quotas.
  unavailable: [2, 3, 5, 6, 7, 8, 9, 13, 14, 15, 16, 19, 20, 41, 56, 72, 74, 75, 89, 100, 103],
  // The size, the time or the content of a record.
  message: [10, 18, 32, 87],
};

/** Strimzi reports almost every error as 500, with the text of Kafka's exception. */
const RETRIABLE = /expiring \d+ record|timed out|not present in metadata|not the leader|in-sync replicas/i;
const TOO_LARGE = /larger than|too ?large/i;

/** A request can succeed although records were not stored. `count`: the number of records in it. */
export async function kafkaResult(body: Buffer, count: number, service: HttpService): Promise<PutResult> {
  const { offsets } = await objectIn(body);
  const entries: readonly Entry[] | null = Array.isArray(offsets) ? offsets.map(asObject) : null;
  // An empty request only tests the address.
  if (entries !== null && count === 0) return { kind: 'taken' };
  if (entries === null || (entries.length !== count && !(entries.length < count && isByPartition(entries))))
    return setupFailure(
      `${service.name} does not respond like a REST bridge of Kafka`,
      'Correct the address in `to`',
    );
  const failed = entries.filter((entry) => !isStored(entry));
  const kinds = failed.map(kindOf);
  const worst = KINDS.map((kind) => failed[kinds.indexOf(kind)]).find((entry) => entry !== undefined);
  if (worst === undefined) return { kind: 'taken' };
  const failure = failureFor(worst, service);
  // Redpanda does not say which records belong to a partition, even if each has its own.
  if (entries.length !== count || failed.some(hasKafkaCode)) return failure;
  const stored = entries.flatMap((entry, n) => (isStored(entry) ? [n] : []));
  return stored.length === 0 ? failure : { ...failure, stored };
}

/** For a request that has failed as a whole with 500. */
export const isRetriable = async (body: Buffer): Promise<boolean> =>
  (await objectIn(body))['error_code'] === CONFLUENT_RETRIABLE;

const isStored = ({ offset, error_code: code, error }: Entry): boolean =>
  typeof offset === 'number' && offset >= 0 && (code ?? 0) === 0 && (error ?? '') === '';

/** Confluent and Strimzi give no offset with an error, and a text. */
const hasKafkaCode = (entry: Entry): boolean => typeof entry.offset === 'number' && textOf(entry) === '';

/** Only Confluent has `error` in every entry. */
const isByPartition = (entries: readonly Entry[]): boolean =>
  entries.length > 0 &&
  entries.every((entry) => Number.isInteger(entry.partition) && !('error' in entry)) &&
  new Set(entries.map(({ partition }) => partition)).size === entries.length;

function textOf({ error, message }: Entry): string {
  const text = error ?? message;
  return typeof text === 'string' ? text : '';
}

function kindOf(entry: Entry): ForwardFailure['kind'] {
  const { error_code: code } = entry;
  const lists = hasKafkaCode(entry) ? [KAFKA_CODES, BRIDGE_CODES] : [BRIDGE_CODES, KAFKA_CODES];
  // Kafka's own 1 says nothing about a record.
  const known = (hasKafkaCode(entry) && code === 1 ? [] : lists)
    .flatMap((codes) => KINDS.filter((kind) => codes[kind]?.some((one) => one === code)))
    .at(0);
  const text = code === 500 ? textOf(entry) : '';
  return known ?? (RETRIABLE.test(text) ? 'unavailable' : TOO_LARGE.test(text) ? 'message' : 'unclear');
}

function failureFor(entry: Entry, { name, redact }: HttpService): ForwardFailure {
  const { error_code: code } = entry;
  const [kind, text] = [kindOf(entry), redact(textOf(entry))];
  if (text === '' && (typeof code !== 'number' || code === 0))
    return forwardFailure(
      kind,
      `${name}: Kafka has not confirmed a record`,
      'Check that the producer of the bridge waits for Kafka (acks=all)',
    );
  return forwardFailure(
    kind,
    `${name}: Kafka has not stored a record: ${text === '' ? `error code ${Number(code)}` : text}`,
    kind === 'setUp' ? 'Check the topic in `to`, and the permissions for it' : '',
  );
}

const asObject = (value: unknown): Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};

async function objectIn(body: Buffer): Promise<Readonly<Record<string, unknown>>> {
  const scan = await scanJson(body);
  return scan.kind === 'json' && scan.isStrict ? asObject(JSON.parse(body.toString())) : {};
}
