/** The packets between publishers and servers, as the publishers saw them. */
import type { ServerName } from '../../../src/base/index.ts';

export type WireEvent = Readonly<{
  at: number;
  /** A PUBLISH was sent, or its PUBACK arrived. */
  what: 'sent' | 'acked';
  publisher: string;
  number: number;
  /** The number of the publisher's connection. */
  connection: number;
  /** The server at the other end. */
  server: ServerName;
}>;

/** The name of a message in journals and payloads. */
export const idOf = ({ publisher, number }: Pick<WireEvent, 'publisher' | 'number'>): string =>
  `${publisher}:${number}`;
