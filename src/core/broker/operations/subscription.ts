/**
 * A subscription: a filter and its options. Source: MQTT 5.0 §3.8.3.1 (options), §3.8.2.1.2 (identifier), §4.8.2
 * (shared).
 */
import { type ByteReader, type ByteWriter } from '../../../base/index.ts';
import { qosFrom } from './content-codec.ts';
import type { Qos } from './message.ts';

/**
 * Whether a subscription brings retained messages: always, only if the client had none with this filter, or
 * never.
 */
export type RetainHandling = 'send' | 'sendIfNew' | 'keepBack';

/**
 * A filter that may be shared. `$share/<group>/<filter>` is split into its parts; `group` is null for other
 * filters. Source: MQTT 5.0 §4.8.2.
 */
export type SharedFilter = Readonly<{ filter: string; group: string | null }>;

export type Subscription = SharedFilter &
  Readonly<{
    qos: Qos;
    /** The client does not get its own messages. Never set for a shared subscription (MQTT-3.8.3-4). */
    isNoLocal: boolean;
    /**
     * Messages keep the retain flag they were published with. Otherwise it is set only on retained messages sent
     * for a new subscription.
     */
    isRetainAsPublished: boolean;
    /** Ignored for a shared subscription, which brings no retained messages. */
    retainHandling: RetainHandling;
    /** The client's identifier for the subscription, sent with each message that matches it; 0: none. */
    id: number;
  }>;

/** True if the filter can match several topics. Source: MQTT-4.7.1. */
export const hasWildcard = (filter: string): boolean => filter.includes('+') || filter.includes('#');

/** The key of a subscription within its session. */
export const subscriptionKey = ({ filter, group }: SharedFilter): string =>
  group === null ? filter : `$share/${group}/${filter}`;

/** A subscription as in MQTT 3.1.1, which has no options except QoS. */
export const plainSubscription = (filter: string, qos: Qos): Subscription => ({
  filter,
  group: null,
  qos,
  isNoLocal: false,
  isRetainAsPublished: false,
  retainHandling: 'send',
  id: 0,
});

const HANDLINGS: readonly RetainHandling[] = ['send', 'sendIfNew', 'keepBack'];

/** Writes filter and group. An empty group stands for none, because a group's name can't be empty. */
export const encodeFilter = (writer: ByteWriter, { filter, group }: SharedFilter): void =>
  void writer.text(filter).text(group ?? '');

export function decodeFilter(reader: ByteReader): SharedFilter {
  const filter = reader.text();
  const group = reader.text();
  return { filter, group: group === '' ? null : group };
}

const [NO_LOCAL, AS_PUBLISHED] = [4, 8] as const;

/**
 * Writes filter and group, then one byte like MQTT 5's subscription options (QoS, 4: no local, 8: as
 * published, 16 and 32: handling), then u32 id.
 */
export function encodeSubscription(writer: ByteWriter, subscription: Subscription): void {
  const { qos, isNoLocal, isRetainAsPublished, retainHandling, id } = subscription;
  const optionBits = (isNoLocal ? NO_LOCAL : 0) + (isRetainAsPublished ? AS_PUBLISHED : 0);
  const handling = HANDLINGS.indexOf(retainHandling) << 4;
  encodeFilter(writer, subscription);
  writer.u8(qos + optionBits + handling).u32(id);
}

export function decodeSubscription(reader: ByteReader): Subscription {
  const { filter, group } = decodeFilter(reader);
  const bits = reader.u8();
  // A spread would cost more than everything else here, and a SUBSCRIBE may have thousands of filters.
  return {
    filter,
    group,
    qos: qosFrom(bits & 3),
    isNoLocal: (bits & NO_LOCAL) !== 0,
    isRetainAsPublished: (bits & AS_PUBLISHED) !== 0,
    retainHandling: HANDLINGS[(bits >> 4) & 3] ?? 'send',
    id: reader.u32(),
  };
}

/**
 * True if the subscription brings retained messages. `isNew`: the session had no subscription of that name.
 * Shared ones never bring any. Source: MQTT 5.0 §4.8.2.
 */
export const wantsRetained = ({ group, retainHandling }: Subscription, isNew: boolean): boolean =>
  group === null && (retainHandling === 'send' || (retainHandling === 'sendIfNew' && isNew));
