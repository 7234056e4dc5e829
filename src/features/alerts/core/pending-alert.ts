/**
 * The pending alerts of a trigger, and its history. Both servers store them, so that the next active server can
 * continue. They contain no recipients and no methods: those come from the profile of the server that sends.
 */
import { required } from '../../../base/index.ts';
import { parseEvent, type PairEvent } from '../../../core/events/index.ts';
import type { AlertResult } from '../../../reports/index.ts';
import { EMPTY_ALERT_HISTORY, type AlertHistory } from './alert-history.ts';
import type { AlertNotice } from './subject-state.ts';
import type { Trigger } from './trigger-options.ts';

const ALERT_METHODS = ['email', 'script', 'webhook', 'message'] as const;
export type AlertMethod = (typeof ALERT_METHODS)[number];

/** One of the alerts in a combined one. Lines with the same `key` say the same. `label`: its short form. */
export type AlertLine = Readonly<{ subject: string; key: string; label: string; text: string }>;

export type PendingAlert = AlertNotice &
  Readonly<{
    /** Only in a combined alert, whose `count` is the number of its lines: all of them, and the first labels of the others. */
    lines?: readonly AlertLine[];
    others?: readonly string[];
    /** The same on both servers, so that recipients can detect a message that arrives twice. */
    id: string;
    way: AlertMethod;
    /** Wall clock in milliseconds. */
    owedAt: number;
    /** For e-mails: recipients that have not received it yet. Absent if none has. */
    left?: readonly string[];
  }>;

type AlertResults = Readonly<Partial<Record<AlertMethod, AlertResult>>>;

export type TriggerRecord = Readonly<{
  memory: AlertHistory;
  owed: readonly PendingAlert[];
  arrivals: AlertResults;
}>;

export const EMPTY_TRIGGER_RECORD: TriggerRecord = { memory: EMPTY_ALERT_HISTORY, owed: [], arrivals: {} };

/** Name of the metadata entry that stores the record on both servers. */
export const triggerRecordKey = (trigger: string): string => `triggers/${trigger}`;

export const triggerRecordText = (record: TriggerRecord): string => JSON.stringify(record);

/** Returns null if the text is not a valid record. */
export function parseTriggerRecord(text: string): TriggerRecord | null {
  try {
    const {
      memory,
      owed,
      arrivals = {},
    } = JSON.parse(text) as Omit<TriggerRecord, 'arrivals'> & Readonly<{ arrivals?: AlertResults }>; // Written by `triggerRecordText`, maybe in another release. Checked below.
    if (!owed.every(({ way, id }) => ALERT_METHODS.includes(way) && typeof id === 'string')) return null;
    const last = memory.last === null ? null : requiredEvent(memory.last);
    return {
      memory: { ...EMPTY_ALERT_HISTORY, ...memory, last },
      owed: owed.map((one) => ({ ...one, event: requiredEvent(one.event) })),
      arrivals,
    };
  } catch {
    return null;
  }
}

/** Throws if the value is not an event. */
const requiredEvent = (value: unknown): PairEvent => required(parseEvent(value), 'an event');

export const alertMethodsOf = ({ email, script, webhook, message }: Trigger): AlertMethod[] =>
  ALERT_METHODS.filter(
    (method) =>
      ({
        email: email.to.length > 0,
        script: script.length > 0,
        webhook: webhook.url !== '',
        message: message.topic !== '',
      })[method],
  );

const [BACKOFF_MS, BACKOFF_MS_MAX] = [5_000, 300_000] as const;

/** Returns the backoff after this many failed attempts (at least 1). */
export const alertBackoffMs = (attempts: number): number =>
  Math.min(BACKOFF_MS_MAX, BACKOFF_MS * 2 ** (attempts - 1));
