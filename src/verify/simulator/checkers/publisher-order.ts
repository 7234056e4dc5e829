/**
 * Checks that the first copies of each publisher's QoS 1 and 2 messages reach each consumer in the order in which
 * they were sent. There are exceptions. A clean session, or a durable one that subscribed later, may miss the
 * original and receive only the repeat. One member of a group may be slower than another. A refusal for lack of
 * space may get lost, and the message is then accepted when it is sent again. Order is checked per session, so it
 * starts afresh with each clean session. Source: MQTT-4.6.0-5.
 */
import type { ConsumerLog, SentMessage } from '../clients/traffic.ts';
import type { Checker } from './checker.ts';

export function publisherOrder(): Checker {
  const last = new Map<string, number>();
  let wasDiskFull = false;
  return {
    guarantee: "each publisher's messages arrive in order",
    onLog: ({ code }) => {
      if (code === 'LS_ROOM_SHORT') wasDiskFull = true;
      return null;
    },
    onReceived: ({ consumer, message, qos, isRetained, isFirst, session }) => {
      if (message === null || qos === 0 || isRetained || !isFirst || consumer.isGroup) return null;
      if (message.isSentAgain && mayHaveMissed(consumer, message)) return null;
      if (message.isSentAgain && message.canBeRefused && wasDiskFull) return null;
      const stream = `${message.publisher} to ${consumer.name}`;
      const key = `${stream} ${session}`;
      const before = last.get(key) ?? 0;
      if (message.number < before) return `${stream}: ${message.number} after ${before}`;
      last.set(key, message.number);
      return null;
    },
  };
}

const mayHaveMissed = ({ isDurable, subscribedAt }: ConsumerLog, { sentAt }: SentMessage): boolean =>
  !isDurable || subscribedAt === null || (sentAt !== null && sentAt <= subscribedAt);
