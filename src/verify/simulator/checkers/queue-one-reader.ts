/**
 * Checks that a message of a declared queue has one reader at a time: it is not redelivered while its reader is
 * connected and has not responded. Only the active server knows who is connected: a reader may learn late that its
 * connection has ended.
 */
import type { QueueReaderView } from '../clients/queue-log.ts';
import type { Checker, CheckerView } from './checker.ts';

export function queueOneReader({ pair }: Pick<CheckerView, 'pair'>): Checker {
  return {
    guarantee: 'a message of a queue has one reader at a time',
    onRead: ({ queue, reader, message }) => {
      // To the server, a repeat is another message.
      if (!queue.has(message) || message.isSentAgain) return null;
      const connections = pair.machines[reader.server].server?.connections;
      const isConnected = ({ server, clientId }: QueueReaderView): boolean =>
        server === reader.server && (connections?.connectionOf(clientId) ?? null) !== null;
      const other = queue.readers.find(
        (one) => one !== reader && [...one.unacked.values()].includes(message) && isConnected(one),
      );
      return other === undefined || !isConnected(reader)
        ? null
        : `${message.id} was given to ${reader.clientId}, but ${other.clientId} has it and is connected`;
    },
  };
}
