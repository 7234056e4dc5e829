/** A forward to a database skips messages only for a position of its own history. Source: docs/internals/formats.md. */
import { describe, expect, test } from 'vitest';
import { comparePositions, type ForwardPosition } from '../../../../src/features/forwards/core/index.ts';
import type { BatchDestination } from '../../../../src/features/forwards/ports.ts';
import { plainQueue } from '../../../../src/runtime/queues/stored-settings.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { MINUTE_MS } from './forward-harness.ts';
import { MemoryPair } from './memory-pair.ts';

const AWAY = { kind: 'later', why: 'far is not responding', todo: '' } as const;
const texts = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, n) => `${prefix}${n}`);

/** One row of `lockstep_marks`, which a pair and its copies share. */
class Database {
  readonly rows: string[] = [];
  through: ForwardPosition = { epoch: 0, seq: 0, index: 0 };
  mark: string | undefined;
  /** It stores the next batch, and is then away. */
  losesAnswer = false;
  isAway = false;
  onPut = (): void => undefined;

  readonly connect = (): BatchDestination => ({
    open: async () =>
      this.isAway ? AWAY : { kind: 'open', through: this.through, refused: [], mark: this.mark },
    put: async (batch, after, _, mark) => {
      this.onPut();
      if (this.isAway) return AWAY;
      if (after === null || comparePositions(after, this.through) !== 0) return { kind: 'moved' };
      this.rows.push(...batch.map(({ payload }) => Buffer.from(payload).toString()));
      [this.through, this.mark] = [batch.at(-1)?.position ?? after, mark];
      [this.isAway, this.losesAnswer] = [this.losesAnswer, false];
      return this.isAway ? AWAY : { kind: 'taken' };
    },
    test: async () => ({ kind: 'works', warnings: [] }),
    close: async () => undefined,
  });
}

describe.each(['plant/a', '$queue/ORDERS'])('from %s', (address) => {
  async function site() {
    const [clock, far] = [new SimClock(), new Database()];
    const run = (ms = 2 * MINUTE_MS) => clock.runUntil(() => false, ms);
    const start = async (history: string) => {
      const forwards = { far: { from: [address], to: ['postgres://far/site'] } };
      const forwarding = { batchDestination: far.connect };
      const pair = await MemoryPair.begin({ clock, history, forwards, forwarding, dial: async () => AWAY });
      pair.serving.proposals.propose({ type: 'declareQueue', ...plainQueue('ORDERS') }, null);
      await run(2_000);
      return pair;
    };
    const send = (pair: MemoryPair, all: readonly string[]) => {
      for (const text of all) pair.publish(address, text);
      return run(5_000);
    };
    const recover = () => {
      far.isAway = false;
      return run();
    };
    return { far, start, send, recover, real: await start('real') };
  }
  const warnings = (pair: MemoryPair): number =>
    pair.log.filter((code) => code.startsWith('LS_FORWARD_POS')).length;

  describe.each(['with a mark', 'as 0.8.0 stores it'])('a position %s', (form) => {
    const asStored = (far: Database): void => void (far.mark = form === 'with a mark' ? far.mark : undefined);

    test('keeps each message once through failovers', async () => {
      const { far, real, send, recover } = await site();
      far.losesAnswer = true;
      await send(real, texts('a', 5));
      await send(real, texts('b', 5));
      asStored(far);
      await real.failOver();
      await real.failOver();
      await recover();
      expect([far.rows, warnings(real)]).toEqual([[...texts('a', 5), ...texts('b', 5)], 0]);
    });

    test.each([0, 2])('of a copy that is ahead discards nothing after %i takeovers', async (takeovers) => {
      const { far, real, send, recover } = await site();
      far.isAway = true;
      await send(real, texts('a', 5));
      for (let n = 0; n < takeovers; n += 1) await real.failOver();
      await send(real, texts('b', 5));
      [far.through, far.mark] = [{ epoch: 1_002, seq: 3, index: 0 }, 'copy/3/1002.3.0'];
      asStored(far);
      await recover();
      expect([far.rows, warnings(real)]).toEqual([[...texts('a', 5), ...texts('b', 5)], 1]);
      expect(real.admin.list()[0]?.missing).toContain('some may arrive twice');
      await real.failOver();
      await send(real, ['c']);
      expect([far.rows.slice(10), real.log.includes('LS_FORWARD_LOST')]).toEqual([['c'], false]);
    });
  });

  test('a copy with the same positions discards nothing', async () => {
    const { far, real, send, recover } = await site();
    far.losesAnswer = true;
    await send(real, texts('a', 5));
    far.rows.length = 0;
    far.mark = far.mark?.replace('real', 'copy');
    await real.failOver();
    await recover();
    expect([far.rows, warnings(real)]).toEqual([texts('a', 5), 1]);
  });

  test('a copy that is behind hides what was stored, so that arrives twice with a warning', async () => {
    const { far, real, send, recover } = await site();
    far.losesAnswer = true;
    await send(real, ['a']);
    [far.through, far.mark] = [{ epoch: 1, seq: 1, index: 0 }, 'copy/1/1.1.0'];
    await recover();
    expect([far.rows, warnings(real)]).toEqual([['a', 'a'], 1]);
  });

  test('a pair and its copy send in turns: all messages of both arrive, and each warns once', async () => {
    const { far, real, start, send } = await site();
    const copy = await start('copy');
    await copy.failOver();
    const all = texts('m', 12);
    for (const [n, text] of all.entries()) await send(n % 2 === 0 ? copy : real, [text]);
    expect([far.rows, warnings(real), warnings(copy)]).toEqual([all, 1, 1]);
  });

  test('a server that was frozen and replaced does not take its successor for a copy', async () => {
    const { far, real, send } = await site();
    far.onPut = () => {
      far.onPut = () => undefined;
      real.commitMs = 60 * MINUTE_MS;
      far.rows.push('a', 'b');
      [far.through, far.mark] = [{ epoch: 2, seq: 99, index: 0 }, 'successor/99/2.99.0'];
    };
    await send(real, ['a']);
    expect([far.rows, far.mark, warnings(real)]).toEqual([['a', 'b'], 'successor/99/2.99.0', 0]);
  });

  test('force-active repeats nothing if the store has all that was sent', async () => {
    const { far, real, send, recover } = await site();
    far.losesAnswer = true;
    await send(real, texts('a', 5));
    real.forced = real.epoch + 1;
    await real.failOver();
    await recover();
    expect([far.rows, warnings(real)]).toEqual([texts('a', 5), 0]);
  });
});
