/** The ports of a scratch pair: a share and a backchannel in memory, and a network that never fails. */
import { otherServer, type ServerName } from '../../base/index.ts';
import { hold, numberAbove, type ArbitrationRecord, type ShareReading } from '../../core/pair/index.ts';
import { frameBytes, frameFrom } from '../../io/backchannel/index.ts';
import type { Arbiter, Channel, ChannelEvents } from '../../ports/index.ts';
import type { ServerPorts } from '../../runtime/server/index.ts';

type Shared = Pick<ServerPorts, 'arbiter' | 'channel' | 'gateway' | 'clientNetwork'>;

/** Returns a function that creates the ports of each server. */
export function scratchPorts(): (me: ServerName) => Shared {
  const [arbiterOf, channelOf] = [shareInMemory(), channelInMemory()];
  return (me) => ({
    arbiter: () => arbiterOf(me),
    channel: channelOf(me),
    gateway: { isReachable: () => Promise.resolve(true) },
    clientNetwork: { link: () => Promise.resolve(null), probeHost: () => Promise.resolve(null) },
  });
}

function shareInMemory(): (me: ServerName) => Arbiter {
  let record: ArbitrationRecord | null = null;
  let holder: ServerName | null = null;
  const reading = (): ShareReading =>
    record === null ? { kind: 'none', mark: null } : { kind: 'record', record, isSettled: true, mark: null };
  return (me) => {
    const release = async (): Promise<void> => {
      if (holder === me) holder = null;
    };
    return {
      read: async () => ({ kind: 'read', reading: reading() }),
      lock: async () => {
        holder ??= me;
        return holder === me
          ? { kind: 'held', hold: hold(1), reading: reading() }
          : { kind: 'refused', holder };
      },
      write: async ({ draft, replaces, above }) => {
        record = { ...draft, version: numberAbove(me, [replaces, above]) };
        return { kind: 'written', record };
      },
      committed: () => undefined,
      release,
      close: release,
    };
  };
}

/** Frames travel as bytes, each in its own turn of the event loop, as on a socket. */
function channelInMemory(): (me: ServerName) => Channel {
  const ends = new Map<ServerName, ChannelEvents>();
  const drop = (why: string): void => {
    const open = [...ends.values()];
    ends.clear();
    for (const end of open) setImmediate(() => end.lost(why));
  };
  return (me) => ({
    open: async (events) => {
      ends.set(me, events);
      if (ends.size === 2) for (const end of ends.values()) setImmediate(end.up);
    },
    send: (frame) => {
      const bytes = frameBytes(frame);
      setImmediate(() => {
        const received = frameFrom(bytes);
        if (received !== null) ends.get(otherServer(me))?.frame(received);
      });
    },
    backlog: () => 0,
    drop,
    close: async () => void ends.delete(me),
  });
}
