/** The steps of a server that is nearly out of memory. Source: docs/reference/limits.md, "The memory alarm". */
import { expect, test } from 'vitest';
import { MemoryAlarm } from '../../../src/runtime/connections/memory-alarm.ts';
import { MemoryWatch } from '../../../src/server/monitoring/memory-watch.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';

const MIB = 1024 * 1024;

/** The server has 1,000 MiB, and a heap of 500. All sizes are in MiB. */
function watching() {
  const clock = new SimClock();
  const state = { heap: 50, buffers: 0, garbage: 0, kept: 100, largeClients: 0, isOpen: true };
  const memoryAlarm = new MemoryAlarm(clock, () => undefined);
  const watch = new MemoryWatch({
    limit: { bytes: 1_000 * MIB, heapBytes: 500 * MIB, source: 'machine' },
    sample: () => ({
      heapBytes: state.heap * MIB,
      bufferBytes: (state.buffers + state.garbage) * MIB,
      processBytes: (state.heap + state.buffers + state.garbage + state.kept) * MIB,
    }),
    collect: () => void (state.garbage = 0),
    connections: {
      memoryAlarm,
      get isOpen() {
        return state.isOpen;
      },
      disconnectLargest: () => {
        if (state.largeClients === 0) return 0;
        Object.assign(state, { largeClients: state.largeClients - 1, buffers: state.buffers - 100 });
        return 1;
      },
    },
    clock,
    log: { write: () => undefined },
  });
  const after = async (ms: number, change: Partial<typeof state> = {}): Promise<string> => {
    Object.assign(state, change);
    await clock.runUntil(() => false, ms);
    expect(memoryAlarm.isOn).toBe(watch.step !== 'off');
    return watch.step;
  };
  return { watch, after, memoryAlarm, state };
}

test('garbage is collected, and raises no alarm', async () => {
  const { watch, after } = watching();
  expect([await after(200, { garbage: 800 }), watch.report().alarms]).toEqual(['off', 0]);
});

test.each([
  ['process', { buffers: 720 }],
  ['heap', { heap: 430 }],
])('a full %s pauses producers until some is free, and stays a problem for a minute', async (_, full) => {
  const { watch, after } = watching();
  expect(await after(200, full)).toBe('pausing');
  expect(await after(200, { buffers: 0, heap: 50 })).toBe('off');
  expect(watch.report()).toMatchObject({ recent: 'pausing', alarms: 1, disconnects: 0 });
  await after(60_000);
  expect(watch.report().recent).toBe('off');
});

test('clients are disconnected if pausing does not help, and only as many as needed', async () => {
  const { watch, after } = watching();
  expect(await after(2_500, { buffers: 720, largeClients: 7 })).toBe('pausing');
  expect(await after(3_000)).toBe('off');
  expect(watch.report()).toMatchObject({ recent: 'disconnecting', disconnects: 2 });
});

test('close to the end, they are disconnected at once', async () => {
  expect(await watching().after(150, { buffers: 790, largeClients: 7 })).toBe('disconnecting');
});

test('memory that the allocator keeps ends the alarm without a disconnect, until the process grows again', async () => {
  const { watch, after } = watching();
  expect(await after(200, { kept: 810, largeClients: 1 })).toBe('pausing');
  expect([await after(10_000), watch.report()]).toMatchObject(['off', { alarms: 1, disconnects: 0 }]);
  expect(await after(200, { buffers: 30 })).toBe('pausing');
});

test('a burst of traffic is measured before the next poll', () => {
  const { memoryAlarm, state } = watching();
  state.buffers = 720;
  memoryAlarm.count(15 * MIB);
  expect(memoryAlarm.isOn).toBe(true);
});

test('a standby raises no alarm', async () => {
  expect(await watching().after(1_000, { buffers: 790, isOpen: false })).toBe('off');
});
