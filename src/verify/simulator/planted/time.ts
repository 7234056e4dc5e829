/** A bug in keeping time: a new active server relies on its own clock. Source: PROTOCOL.md §4 (time). */
import type { Plant } from '../pair/plant.ts';
import { channelWith } from './wrappers.ts';

/** Heartbeats lose their time field, so a server that takes over continues with its own wall clock. */
export const ownWallClock = (): Plant => ({
  channel: (channel) =>
    channelWith(channel, (frame) => {
      if (frame.type !== 'beat') return frame;
      const { time: _removed, ...rest } = frame;
      return rest;
    }),
});
