/** The steps of a server that is nearly out of memory. Source: docs/reference/limits.md, "The memory alarm". */
import { expect, test } from 'vitest';
import { MemoryAlarm } from '../../../src/runtime/connections/memory-alarm.ts';
import { MemoryWatch } from '../../../src/server/monitoring/memory-watch.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';

const MIB = 1024 * 1024;

/** The server has 1,000 MiB, and a heap of 500. All sizes are in MiB, unless `unit` is larger. */
function watching(unit = MIB) {
  const clock = new SimClock();
  const state = {
    heap: 50,
    heapGarbage: 0,
    buffers: 0,
    garbage: 0,
    kept: 100,
    largeClients: 0,
    isOpen: true,
  };
  const memoryAlarm = new MemoryAlarm(clock, () => undefined);
  const watch = new MemoryWatch({
    limit: { bytes: 1_000 * unit, heapBytes: 500 * unit, source: 'machine' },
    sample: () => ({
      heapBytes: (state.heap + state.heapGarbage) * unit,
      bufferBytes: (state.buffers + state.garbage) * unit,
      processBytes: (state.heap + state.heapGarbage + state.buffers + state.garbage + state.kept) * unit,
    }),
    collect: () => void (state.garbage = state.heapGarbage = 0),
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

test('garbage in a large heap ends its alarm, and disconnects no client', async () => {
  const { watch, after } = watching(8 * MIB);
  expect(await after(200, { heapGarbage: 380, largeClients: 1 })).toBe('pausing');
  expect([await after(4_000), watch.report().disconnects]).toEqual(['off', 0]);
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
