/** WebSocket settings and address functions that dialer and listener share. */
import { isIPv6, type Socket } from 'node:net';
import type { RawData, WebSocket } from 'ws';
import type { Encryption } from './encryption.ts';

/** Longer frames end the connection. The runtime's batches and chunks are far smaller. */
export const FRAME_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Compression is off: it takes longer than sending the data between the servers, and the journal's bytes hardly
 * shrink.
 */
export const webSocketOptions = { perMessageDeflate: false, maxPayload: FRAME_BYTES_MAX } as const;

/** A connection on which the peer has proven itself. `stream` carries `socket`. */
export type ProvenConnection = Readonly<{
  socket: WebSocket;
  stream: Socket;
  encryption: Encryption;
  generation: number;
}>;

export type BackchannelAddress = Readonly<{ host: string; port: number }>;

/** Formats an address as in a URL. */
export const backchannelAddressText = ({ host, port }: BackchannelAddress): string =>
  isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;

/** The content of a text message; empty if it is not text. `ws` passes one Buffer by default. */
export const webSocketText = (data: RawData): string => (Buffer.isBuffer(data) ? data.toString('utf8') : '');
