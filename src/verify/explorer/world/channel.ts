/**
 * Changes to the backchannel. A server applies them without reading the channel's contents. Source:
 * `runtime/pair/peer-link.ts`.
 */
import { unreachable, type ServerName } from '../../../base/index.ts';
import type { Interner } from './interner.ts';
import type { Channel, Frame } from './world.ts';

export type ChannelChange = Readonly<
  | { type: 'connected' }
  | { type: 'cut' }
  /** The frame is lost if the channel is cut. */
  | { type: 'sent'; to: ServerName; frame: number }
  | { type: 'taken'; by: ServerName; isLate: boolean }
  /**
   * Removes an end, with all frames on their way to it. `outlives`: frames of a session survive this (if that
   * clause is left out).
   */
  | { type: 'hungUp'; by: ServerName; wasUp: boolean; outlives: boolean }
>;

export function changedChannel(channel: Channel, change: ChannelChange, frames: Interner<Frame>): Channel {
  switch (change.type) {
    case 'connected':
      return { ...channel, isConnected: true };
    case 'cut':
      return { ...channel, isConnected: false };
    case 'sent': {
      const { to, frame } = change;
      return channel.isConnected ? withQueue(channel, to, [...channel.to[to], frame]) : channel;
    }
    case 'taken': {
      const { by, isLate } = change;
      if (!isLate) return withQueue(channel, by, channel.to[by].slice(1));
      return { ...channel, late: { ...channel.late, [by]: channel.late[by].slice(1) } };
    }
    case 'hungUp': {
      const { by, wasUp, outlives } = change;
      const left = outlives ? channel.to[by].filter((number) => 'session' in frames.at(number)) : [];
      const late = { ...channel.late, [by]: [...channel.late[by], ...left] };
      return withQueue({ ...channel, isConnected: channel.isConnected && !wasUp, late }, by, []);
    }
    default:
      return unreachable(change);
  }
}

const withQueue = (channel: Channel, to: ServerName, queue: readonly number[]): Channel => ({
  ...channel,
  to: { ...channel.to, [to]: queue },
});
