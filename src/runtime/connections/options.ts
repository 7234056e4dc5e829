/** The limits for each client that apply to every protocol. These keys are in the profile section `mqtt`. */
import { count, milliseconds, size, type Options } from '../../base/index.ts';

const MIB = 1024 * 1024;

export const connectionOptions = {
  connectionsMax: count(
    20_000,
    'Maximum number of open connections, across all listeners and including those that have not sent CONNECT. Further connections are reset immediately, before TLS. A server with little memory has a lower default. The operating system must allow a few hundred more open files than this (ulimit -n); otherwise the server accepts fewer clients.',
    { min: 1, max: 1_000_000, relation: 'same' },
  ),
  connectionRateMax: count(
    2_000,
    "Maximum number of new connections per second from one address. Behind a load balancer with PROXY protocol, this is the client's address. Further connections wait for their turn, and are reset if that would take more than 5 s. 0: no limit.",
    { min: 0, max: 1_000_000, relation: 'same' },
  ),
  connectionRushTime: milliseconds(
    10_000,
    'Time after a server becomes active during which mqtt.connectionRateMax does not apply. After a failover, all clients reconnect at the same time, and many may share an address.',
    { min: 0, max: 600_000, relation: 'same' },
  ),
  localQueuesSizeMax: size(
    256 * MIB,
    'Maximum size of the messages queued in memory for all clients without durable sessions, including shared subscriptions that only such clients have. At the limit, the clients with the longest queues are disconnected. Messages for durable sessions are queued on disk. Unless you set it, it is a sixteenth of the memory.',
    { min: 16 * MIB, max: 1024 * 1024 * MIB },
  ),
  stallTimeout: milliseconds(
    60_000,
    'Time after which a client is disconnected if its backlog is full (mqtt.backlogSizeMax) and it reads nothing, or if its large message makes no progress while others wait for that memory.',
    { min: 1_000, max: 3_600_000 },
  ),
  connectTimeout: milliseconds(
    10_000,
    'Timeout for the CONNECT packet after a client opens its connection.',
    { min: 100, max: 600_000 },
  ),
  backlogSizeMax: size(
    MIB,
    'Maximum size of the backlog: bytes not yet sent to one client. At this limit, the server sends the client no more messages until it catches up. It still reads its acknowledgements.',
    { min: 64 * 1024, max: 256 * MIB },
  ),
  pendingSizeMax: size(
    16 * MIB,
    'Maximum size of all data that is waiting to be stored on both disks. At this limit, the server slows down publishers.',
    { min: 64 * 1024, max: 1024 * MIB },
  ),
} as const;

export type ConnectionOptions = Options<typeof connectionOptions>;
