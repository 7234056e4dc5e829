/**
 * The pending alerts of a trigger, and its history. Both servers store them, so that the next active server can
 * continue. They contain no recipients and no methods: those come from the profile of the server that sends.
 */
import { present } from '../../base/index.ts';
import { eventFrom, type PairEvent } from '../events/index.ts';
import { NEW_MEMORY, type Memory, type Notice } from './alarm.ts';
import type { Trigger } from './trigger-options.ts';

export const WAYS = ['email', 'script', 'webhook', 'message'] as const;
export type Way = (typeof WAYS)[number];

export type Owed = Notice &
  Readonly<{
    /** The same on both servers, so that recipients can detect a message that arrives twice. */
    id: string;
    way: Way;
    /** Wall clock in milliseconds. */
    owedAt: number;
    /** For e-mails: recipients that have not received it yet. Absent if none has. */
    left?: readonly string[];
  }>;

/** The result of the latest message by one method. `waits`: will be retried. `lost`: will not. */
export type Arrival = Readonly<{
  is: 'sent' | 'waits' | 'lost';
  /** Wall clock in milliseconds. */
  at: number;
  /** Reason for the failure; empty if it was sent. */
  why: string;
  /** Time of the last message that was sent; null if there was none. */
  sentAt: number | null;
}>;
export type Arrivals = Readonly<Partial<Record<Way, Arrival>>>;

export type TriggerRecord = Readonly<{ memory: Memory; owed: readonly Owed[]; arrivals: Arrivals }>;

export const NEW_RECORD: TriggerRecord = { memory: NEW_MEMORY, owed: [], arrivals: {} };

/**
 * Maximum number of pending alerts. It is only reached if no recipient was reachable for a long time. The
 * oldest are then dropped.
 */
export const OWED_MAX = 40;

/** Name of the metadata entry that stores the record on both servers. */
export const noteOf = (trigger: string): string => `triggers/${trigger}`;

export const recordText = (record: TriggerRecord): string => JSON.stringify(record);

/** Returns null if the text is not a valid record. */
export function recordFrom(text: string): TriggerRecord | null {
  try {
    const {
      memory,
      owed,
      arrivals = {},
    } = JSON.parse(text) as Omit<TriggerRecord, 'arrivals'> & Readonly<{ arrivals?: Arrivals }>; // Written by `recordText`, maybe in another release. Checked below.
    if (!owed.every(({ way, id }) => WAYS.includes(way) && typeof id === 'string')) return null;
    const last = memory.last === null ? null : wholeEvent(memory.last);
    return {
      memory: { ...NEW_MEMORY, ...memory, last },
      owed: owed.map((one) => ({ ...one, event: wholeEvent(one.event) })),
      arrivals,
    };
  } catch {
    return null;
  }
}

/** Throws if the value is not an event. */
const wholeEvent = (value: unknown): PairEvent => present(eventFrom(value), 'an event');

export const waysOf = ({ email, script, webhook, message }: Trigger): Way[] =>
  WAYS.filter(
    (way) =>
      ({
        email: email.to.length > 0,
        script: script.length > 0,
        webhook: webhook.url !== '',
        message: message.topic !== '',
      })[way],
  );

const [FIRST_MS, LAST_MS, GIVEN_UP_MS] = [5_000, 300_000, 86_400_000] as const;

/** Returns the backoff after this many failed attempts (at least 1); null after a day. */
export const patienceMs = (tries: number, owedForMs: number): number | null =>
  owedForMs >= GIVEN_UP_MS ? null : Math.min(LAST_MS, FIRST_MS * 2 ** (tries - 1));
