/**
 * The filters of a source: a selector and no-local. They are known by their descriptors, because each library has its
 * own keys. Source: AMQP 1.0 §3.5.8; the filter registry of Apache Qpid.
 */
import {
  amqp,
  amqpNumber,
  amqpText,
  type AmqpDescribed,
  type AmqpFields,
  type AmqpValue,
} from '../../../core/amqp/index.ts';
import type { TopicSelection } from '../destinations.ts';
import { Refusal } from '../jms/errors.ts';

const SELECTOR = {
  key: 'jms-selector',
  code: 0x468c_0000_0004,
  symbol: 'apache.org:selector-filter:string',
} as const;
const NO_LOCAL = {
  key: 'no-local',
  code: 0x468c_0000_0003,
  symbol: 'apache.org:no-local-filter:list',
} as const;

/** `applied`: the filters for the answer. It leaves out those that have no effect. */
export type SourceFilters = Pick<TopicSelection, 'selector' | 'isNoLocal'> &
  Readonly<{ applied: AmqpFields }>;

function find(
  filters: AmqpFields,
  kind: typeof SELECTOR | typeof NO_LOCAL,
): readonly [string, AmqpDescribed] | null {
  for (const [key, filter] of filters) {
    if (typeof filter !== 'object' || filter?.type !== 'described') continue;
    const { descriptor } = filter;
    if (amqpNumber(descriptor) === kind.code || amqpText(descriptor) === kind.symbol) return [key, filter];
  }
  return null;
}

/** Finds a selector by its key alone. If it were ignored, the consumer would take messages that are meant for others. */
function findWithoutDescriptor(filters: AmqpFields): readonly [string, AmqpDescribed] | null {
  for (const key of [SELECTOR.symbol, SELECTOR.key, 'selector']) {
    const filter = filters.get(key);
    const text = amqpText(typeof filter === 'object' && filter?.type === 'described' ? filter.value : filter);
    if (text !== null) return [key, amqp.described(SELECTOR.code, text)];
  }
  return null;
}

/** `isTopic`: no-local applies only to topics. */
export function readFilters(
  filters: AmqpFields,
  isTopic: boolean,
  readSelector: (text: string) => string | Refusal | null,
): SourceFilters | Refusal {
  const selector = find(filters, SELECTOR) ?? findWithoutDescriptor(filters);
  const noLocal = isTopic ? find(filters, NO_LOCAL) : null;
  const text = selector === null ? '' : amqpText(selector[1].value);
  if (text === null) return new Refusal('LS_SELECTOR_SYNTAX', 'invalid', 'the selector is not a string');
  const checked = readSelector(text);
  if (checked instanceof Refusal) return checked;
  const applied = new Map([selector, noLocal].filter((found) => found !== null));
  return {
    selector: checked,
    isNoLocal: noLocal !== null,
    applied,
  };
}

/** Returns the filters of a stored subscription. */
export function filtersOf({ selector, isNoLocal }: TopicSelection): SourceFilters {
  const applied = new Map<string, AmqpValue>();
  if (selector !== null) applied.set(SELECTOR.key, amqp.described(SELECTOR.code, selector));
  if (isNoLocal) applied.set(NO_LOCAL.key, amqp.described(NO_LOCAL.code, amqp.list([])));
  return { selector, isNoLocal, applied };
}
