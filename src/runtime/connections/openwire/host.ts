/** What the parts of one OpenWire connection need from its handler. */
import type { CommandDraft, CommandOf, WireFormat } from '../../../core/openwire/index.ts';
import type { WrittenAddress } from '../../../core/translation/index.ts';
import type { CommandFlow } from '../jms/command-handler.ts';
import type { Refusal } from '../jms/errors.ts';
import type { JmsClient } from '../jms/jms-client.ts';
import type { ResourceManager } from '../jms/resource-manager.ts';
import type { EarlierPrefetches } from './earlier-prefetches.ts';
import type { Request } from './answers.ts';
import type { SinglyRead } from './prefetch-window.ts';
import type { Replay } from './replay.ts';
import type { Switchover } from '../jms/switchover.ts';

export type OpenWireHost = Readonly<{
  client: JmsClient;
  flow: CommandFlow;
  info: Pick<CommandOf<'ConnectionInfo'>, 'connectionId' | 'isFaultTolerant' | 'isReconnect'>;
  replay: Replay;
  format: WireFormat;
  /** The client is ActiveMQ's network bridge. */
  isBridge: boolean;
  /** `size`: as for `encodeCommand`. */
  write: (command: CommandDraft, size?: number) => void;
  /** Also logs a refusal. */
  answer: (request: Request, refused?: Refusal | null) => void;
  /** Returns a number for an advisory. They rise, and are above those of the client's earlier connections. */
  nextSequence: () => number;
  /** Closes the socket in a moment, so that a client with failover starts afresh. */
  reconnect: () => void;
  /** Lets the client send to this address, if it is a temporary one. */
  announce: (address: WrittenAddress) => void;
  singlyRead: SinglyRead;
  earlierPrefetches: EarlierPrefetches;
  switchover: Switchover;
  xa: ResourceManager;
}>;
