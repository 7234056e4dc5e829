/** Guards a callback: the result passes an error of `callback` to `onError` instead of throwing it. */
import type { Clock } from '../../../base/index.ts';

export const guardCallback =
  <Args extends readonly unknown[]>(callback: (...args: Args) => void, onError: (error: unknown) => void) =>
  (...args: Args): void => {
    try {
      callback(...args);
    } catch (error) {
      onError(error);
    }
  };

export const guardClock = (clock: Clock, onError: (error: unknown) => void): Clock => ({
  now: () => clock.now(),
  wall: () => clock.wall(),
  // A tiny delay can round to no time at all, and the link would then set it again without end.
  after: (ms, act) => clock.after(Math.ceil(ms), guardCallback(act, onError)),
  soon: (act) => clock.soon(guardCallback(act, onError)),
});
