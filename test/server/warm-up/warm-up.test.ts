/**
 * The warm-up of a server before it accepts clients. Source: src/server/warm-up.
 *
 * @module-tag slow
 */
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { PROTOCOL_NAMES } from '../../../src/base/index.ts';
import { SystemClock, SystemRandom } from '../../../src/io/system/index.ts';
import { ACCESS_DEFAULTS } from '../../../src/runtime/access/index.ts';
import { warmUpServer } from '../../../src/server/warm-up/index.ts';
import { defaultAmqp, defaultTiming } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { defaultOptions } from '../../support/memory/connection-harness.ts';
import { LogList, freshDirectory } from '../../io/journal/disk-fixture.ts';

/** Both versions of MQTT and of AMQP, OpenWire and STOMP. */
const CLIENTS = 6;
const BUDGET = { messages: 120, workMs: Infinity, totalMs: Infinity };

const partsAt = (path: string, anonymous: 'allow' | 'deny', log: LogList) => ({
  profile: {
    mqtt: { ...defaultOptions, sysInterval: 10_000 },
    amqp: defaultAmqp,
    access: { ...ACCESS_DEFAULTS, anonymous },
    store: { path },
    timing: { ...defaultTiming, serviceLease: 0 },
  } as const,
  protocols: PROTOCOL_NAMES,
  budget: BUDGET,
  shouldContinue: () => true,
  wasBusy: () => false,
  clock: new SystemClock(),
  random: new SystemRandom(),
  log,
});

test.each(['allow', 'deny'] as const)(
  'each client sends and consumes its messages, and leaves nothing, where anonymous clients are: %s',
  async (anonymous) => {
    const log = new LogList();
    const path = await freshDirectory();
    const messages = await warmUpServer(partsAt(path, anonymous, log));
    expect(log.lines).toEqual([]);
    expect(messages).toBe(CLIENTS * BUDGET.messages);
    expect(await readdir(path)).toEqual([]);
  },
);

test('what a killed run left of its warm-up is taken away, and nothing else', async () => {
  const log = new LogList();
  const path = await freshDirectory();
  await mkdir(join(path, 'rehearsal', 'left'), { recursive: true });
  await writeFile(join(path, 'rehearsal', 'current'), 'of no form');
  await writeFile(join(path, 'current'), 'the real one');
  const messages = await warmUpServer(partsAt(path, 'allow', log));
  expect(messages).toBe(CLIENTS * BUDGET.messages);
  expect(await readdir(path)).toEqual(['current']);
});

test('a warm-up that is impossible is given up with a line for those who look for it, and nothing follows', async () => {
  const log = new LogList();
  const path = join(await freshDirectory(), 'file');
  await writeFile(path, '');
  const messages = await warmUpServer(partsAt(path, 'allow', log));
  expect(messages).toBe(0);
  expect(log.lines.map(({ level }) => level)).toEqual(['debug']);
});

test('a warm-up ends where its server begins to serve, or stops, and leaves nothing', async () => {
  const log = new LogList();
  const path = await freshDirectory();
  let visits = 0;
  const shouldContinue = (): boolean => (visits += 1) <= 4;
  const messages = await warmUpServer({ ...partsAt(path, 'allow', log), shouldContinue });
  expect(messages).toBe(3);
  expect(log.lines).toEqual([]);
  expect(await readdir(path)).toEqual([]);
});

test('only the protocols of the listeners are warmed up, each once', async () => {
  const parts = partsAt(await freshDirectory(), 'allow', new LogList());
  expect(await warmUpServer({ ...parts, protocols: ['stomp', 'stomp'] })).toBe(BUDGET.messages);
});

test('while entries arrive, only the first connections are made, and the rest follows afterwards', async () => {
  const parts = partsAt(await freshDirectory(), 'allow', new LogList());
  let looks = 0;
  const wasBusy = (): boolean => (looks += 1) <= 20;
  expect(await warmUpServer({ ...parts, wasBusy, shouldContinue: () => looks < 20 })).toBe(CLIENTS * 10);
  looks = 0;
  expect(await warmUpServer({ ...parts, wasBusy })).toBe(CLIENTS * BUDGET.messages);
});

test.each(['workMs', 'totalMs'])('the warm-up ends at its budget %s', async (key) => {
  const parts = partsAt(await freshDirectory(), 'allow', new LogList());
  const budget = { ...BUDGET, messages: Infinity, [key]: 200 };
  await warmUpServer({ ...parts, budget });
  expect(parts.log.lines).toEqual([]);
});
