/** Converts between what a message remembers of exchanges and the keys of its line in an export. Source: docs/operate/queues.md. */
import { escapeKey, LIMITS, routedNameIssue, SHORT_TEXT_BYTES } from '../../base/index.ts';
import {
  deathsOf,
  storedPublication,
  withDeaths,
  withPublication,
  type Death,
  type MessageContent,
} from '../broker/index.ts';
import { expected, isObject, textFrom, timeFrom, timeJson, type JsonObject } from './typed-json.ts';

export const PUBLICATION_KEYS = ['exchange', 'routingKey', 'deaths'];

/** With more, the history would not fit into a property. */
const DEATHS_LENGTH_MAX = 65_535;

/** At least as long as the property would be. */
const withEscapes = (text: string): string => escapeKey(text).replace(/[ #]/g, '%20');

/** The times of deaths stay pair times. */
export function publicationJson(content: MessageContent): JsonObject {
  const [publication, deaths] = [storedPublication(content), deathsOf(content)];
  return {
    ...(publication && { exchange: publication.exchange, routingKey: publication.key }),
    ...(deaths.length > 0 && {
      deaths: deaths.map(({ at, key, ...rest }) => ({ ...rest, routingKey: key, at: timeJson(at) })),
    }),
  };
}

/** Returns the properties with what these keys say. Throws `LineError`. */
export function withPublicationFrom(properties: Uint8Array, json: JsonObject): Uint8Array {
  const { deaths = [] } = json;
  if (!Array.isArray(deaths) || deaths.length > LIMITS.deathsPerMessage)
    return expected('deaths', `a list of up to ${LIMITS.deathsPerMessage} objects`);
  const history = deaths.map(deathFrom);
  if (Buffer.byteLength(withEscapes(JSON.stringify(history))) > DEATHS_LENGTH_MAX)
    return expected('deaths', 'a shorter list');
  const isRouted = (json['exchange'] ?? json['routingKey']) !== undefined;
  const routed = isRouted ? withPublication(properties, publicationFrom(json, '')) : properties;
  return history.length === 0 ? routed : withDeaths(routed, history);
}

function publicationFrom(json: JsonObject, where: string): Pick<Death, 'exchange' | 'key'> {
  const exchange = textFrom(json['exchange'], `${where}exchange`);
  const key = textFrom(json['routingKey'] ?? '', `${where}routingKey`);
  if (routedNameIssue(exchange) !== null) return expected(`${where}exchange`, 'the name of an exchange');
  return Buffer.byteLength(key) > SHORT_TEXT_BYTES
    ? expected(`${where}routingKey`, `at most ${SHORT_TEXT_BYTES} bytes`)
    : { exchange, key };
}

function deathFrom(json: unknown): Death {
  if (!isObject(json)) return expected('each of deaths', 'an object');
  const { count, isFirst } = json;
  const [queue, reason] = [
    textFrom(json['queue'], 'deaths.queue'),
    textFrom(json['reason'], 'deaths.reason'),
  ];
  if (typeof count !== 'number' || !Number.isSafeInteger(count) || count < 1)
    return expected('deaths.count', 'a whole number above 0');
  if (!/^[a-z_]{1,20}$/.test(reason))
    return expected('deaths.reason', 'a reason such as rejected or expired');
  const at = timeFrom(json['at'], 'deaths.at');
  return { queue, reason, count, at, isFirst: isFirst === true, ...publicationFrom(json, 'deaths.') };
}
