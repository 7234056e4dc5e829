/** The memory that the server holds for clients. */

/** For the producers and consumers of one connection. */
export const ALL_LINKS_BYTES_MAX = 32 * 1024 * 1024;

/** How much of `amqp.unfinishedSizeMax` is in use, with the connections that hold most. */
export type MemoryUse = Readonly<{
  /** Present if this is the memory for subscriptions, producers and consumers instead. */
  isForSubscriptions?: boolean | undefined;
  bytes: number;
  bytesMax: number;
  holders: readonly Readonly<{
    clientId: string;
    user: string | null;
    address: string;
    isConnected: boolean;
    bytes: number;
  }>[];
}>;
