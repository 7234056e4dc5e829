/** Log texts for errors of clients of any protocol. */
import { pluralText, visibleText, bytesText } from '../../base/index.ts';

export const connectionErrors = {
  LS_CLIENT_ID_SHARED: (who: string, previous: string, next: string) =>
    `Two clients use the same client ID and repeatedly disconnect each other: ${who}, at ${previous} and at ${next}. Give each client its own ID`,
  LS_STALLED: (ms: number) =>
    `was disconnected, because it read nothing for ${ms} ms (mqtt.stallTimeout) while its backlog was full (mqtt.backlogSizeMax). Check the client and its network, or subscribe to fewer topics`,
  LS_QUEUE_PRODUCER_WAITS: (clientId: string, queue: string | null, address: string) =>
    `Producer ${visibleText(JSON.stringify(clientId))} is waiting for space in ${queue === null ? 'a queue that collects' : 'queue'} ${visibleText(JSON.stringify(queue ?? address))}. Consume its messages, or raise its limits`,
  LS_MEMORY_FULL: (bytes: number, bytesMax: number) =>
    `The pair refuses what would add to its state in memory, which takes ${bytesText(bytes)} of ${bytesText(bytesMax)}. \`lockstep problems\` shows what holds the memory, and how to free it`,
  LS_QUEUE_FULL: (dropped: number) =>
    `${pluralText(dropped, 'message was', 'messages were')} dropped, oldest first, because the queues of their clients were full. Make sure that these clients connect and read, or raise mqtt.queueMessagesMax and mqtt.queueSizeMax. For clients without durable sessions, raise mqtt.localQueuesSizeMax`,
} as const;
