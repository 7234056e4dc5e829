/** Log texts for errors of clients of any protocol. */
import { pluralText, visibleText, bytesText } from '../../base/index.ts';
import type { ClientDropCount, ClientDropReason } from '../../core/broker/index.ts';

/** The cause, and what to do. */
const DROP_TEXTS: Readonly<Record<ClientDropReason, readonly [string, string]>> = {
  full: [
    'because the queues of their clients were full',
    'Make sure that these clients connect and read, raise mqtt.queueMessagesMax and mqtt.queueSizeMax, or set mqtt.queueWhenFull to refuse',
  ],
  slow: [
    'because subscribers without a durable session fell too far behind, and were disconnected',
    'Use a durable session or subscription, or raise mqtt.localQueuesSizeMax',
  ],
  backlog: [
    'because subscribers with QoS 0 did not read fast enough',
    'Subscribe with QoS 1 or to fewer topics, or raise mqtt.backlogSizeMax',
  ],
  tooLarge: ['because subscribers accept only smaller ones', 'Raise the maximum size in the client'],
  expired: [
    'because of the expiry',
    'Make sure that subscribers read in time, or publish with a longer expiry',
  ],
  failed: [
    'because subscribers rejected them or failed too often',
    'Use a queue, which keeps such messages as dead letters',
  ],
  ended: [
    'because durable sessions ended before their clients had read them',
    'Connect without a clean start, or raise the session expiry',
  ],
};

const clientDropsText = (
  counts: readonly (ClientDropCount & Readonly<{ reason: ClientDropReason }>)[],
): string =>
  counts
    .map(({ reason, messages, lastClient }) => {
      const [why, todo] = DROP_TEXTS[reason];
      const last =
        lastClient === null ? '' : `, the last for ${visibleText(JSON.stringify(lastClient.slice(0, 100)))}`;
      return `${pluralText(messages, 'message was', 'messages were')} dropped, ${why}${last}. ${todo}`;
    })
    .join('. ');

export const connectionErrors = {
  LS_CLIENT_ID_SHARED: (who: string, previous: string, next: string) =>
    `Two clients use the same client ID and repeatedly disconnect each other: ${who}, at ${previous} and at ${next}. Give each client its own ID`,
  LS_STALLED: (ms: number) =>
    `was disconnected, because it read nothing for ${ms} ms (mqtt.stallTimeout) while its backlog was full (mqtt.backlogSizeMax) or held up other clients. Check the client and its network, or subscribe to fewer topics`,
  LS_UPLOAD_STALLED: (ms: number) =>
    `was disconnected, because its large message made no progress for ${ms} ms (mqtt.stallTimeout) while others were waiting for that memory. Check the client and its network`,
  LS_MEMORY_DISCONNECTED: (bytes: number) =>
    `was disconnected, because the server is nearly out of memory${bytes === 0 ? '' : ` and held ${bytesText(bytes)} for it`}. Its messages stay queued. Give the servers more memory, or use smaller messages, transactions or prefetch`,
  LS_SLOW_CONSUMER: () =>
    'was disconnected, because it fell too far behind for a subscription that is not durable (mqtt.localQueuesSizeMax, mqtt.queueMessagesMax, mqtt.queueSizeMax). Read faster, or use a durable session or subscription',
  LS_QUEUE_PRODUCER_WAITS: (clientId: string, queue: string | null, address: string) =>
    `Producer ${visibleText(JSON.stringify(clientId))} is waiting for space in ${queue === null ? 'a queue that collects' : 'queue'} ${visibleText(JSON.stringify(queue ?? address))}. \`lockstep problems\` shows what is full`,
  LS_MEMORY_FULL: (bytes: number, bytesMax: number) =>
    `The pair refuses what would add to its state in memory, which takes ${bytesText(bytes)} of ${bytesText(bytesMax)}. \`lockstep problems\` shows what holds the memory, and how to free it`,
  LS_QUEUE_FULL: clientDropsText,
  LS_CLIENT_DROPPED: clientDropsText,
} as const;
