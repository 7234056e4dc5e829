/** The statistics of the connections: the broker's, and the counts of clients and their traffic. */
import type { BrokerStats } from '../../core/broker/index.ts';

export type ConnectionsStats = BrokerStats &
  Readonly<{
    /** Connected clients. */
    clients: number;
    /** Open connections, including those that have not sent CONNECT. */
    connections: number;
    droppedMessages: number;
    duplicates: number;
    repeats: number;
    unrouted: number;
    /**
     * Messages from and to clients since this process started, the bytes of their packets, and the number of
     * accepted clients.
     */
    messagesIn: number;
    messagesOut: number;
    bytesIn: number;
    bytesOut: number;
    connects: number;
  }>;
