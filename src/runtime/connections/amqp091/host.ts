/** What the parts of a channel need from it and from its connection. */
import type { MethodDraft } from '../../../core/amqp091/index.ts';
import type { CommandFlow } from '../jms/command-handler.ts';
import type { Refusal } from '../jms/errors.ts';
import type { JmsClient } from '../jms/jms-client.ts';
import type { Switchover } from '../jms/switchover.ts';
import type { Transactions } from '../jms/transactions.ts';
import type { VirtualHost } from './virtual-host.ts';

export type ConnectionHost = Readonly<{
  client: JmsClient;
  flow: CommandFlow;
  virtualHost: VirtualHost;
  frameMax: number;
  /** The client wants `basic.cancel` when a queue is deleted. */
  wantsCancel: boolean;
  switchover: Pick<Switchover, 'holds'>;
  /** By their channels. */
  transactions: Transactions<object>;
  write(pieces: readonly Uint8Array[]): void;
  /** Calls `flush` when the present work is done. */
  flushLater(output: Readonly<{ flush(): void }>): void;
  /** The client has sent a message that it would not repeat after a lost connection. */
  onUnconfirmed(): void;
}>;

export type ChannelHost = ConnectionHost &
  Readonly<{
    /** False once the channel is closing. Nothing is then sent on it. */
    isOpen(): boolean;
    send(method: MethodDraft, content?: Readonly<{ properties: Uint8Array; body: Uint8Array }>): void;
    /** Closes the channel, or the connection if the reply code says so. */
    fail(why: Refusal, cause?: MethodDraft['name']): void;
  }>;

/** Call this once for a synchronous method: with its answer, with null for none, or with the reason for closing the channel. */
export type Answer = (result: MethodDraft | Refusal | null) => void;
