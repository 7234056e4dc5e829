/**
 * Each server regularly checks what a takeover needs, and reports missing needs to the other one. Source:
 * PROTOCOL.md §4.
 */
import { expect, test } from 'vitest';
import type { SimMachine } from '../../../src/verify/simulator/pair/sim-machine.ts';
import { TestPair } from '../../support/memory/test-pair.ts';

/** Longer than the time between two checks, including a second attempt if the first gets no answer. */
const SOON_MS = 12_000;

const lacks = ({ server }: SimMachine): string[] => (server?.pair.health.lacks ?? []).map(({ need }) => need);
const lacksOfPeer = ({ server }: SimMachine): string[] | null =>
  server?.pair.peerLacks?.map(({ need }) => need) ?? null;

test.each<[string, (pair: TestPair) => void, (pair: TestPair) => void]>([
  [
    'gateway',
    (pair) => (pair.secondary.gateway.isSilent = true),
    (pair) => (pair.secondary.gateway.isSilent = false),
  ],
  ['share', (pair) => pair.share.hang(['secondary']), (pair) => pair.share.heal(['secondary'])],
  ['ports', (pair) => pair.secondary.port.occupy(), (pair) => pair.secondary.port.vacate()],
])(
  'the passive loses its %s while both serve well: both know it soon, and that it is over (§4)',
  async (need, goes, comes) => {
    const pair = await TestPair.startProtected();
    await pair.run(SOON_MS);
    expect([lacks(pair.secondary), lacksOfPeer(pair.primary)]).toEqual([[], []]);

    goes(pair);
    await pair.run(SOON_MS);
    expect([lacks(pair.secondary), lacksOfPeer(pair.primary)]).toEqual([[need], [need]]);
    expect([lacks(pair.primary), lacksOfPeer(pair.secondary)]).toEqual([[], []]);
    expect(pair.secondary.server?.pair.health.lacks[0]).toMatchObject({
      why: expect.stringMatching(/./) as string,
      remedy: expect.stringMatching(/./) as string,
    });

    comes(pair);
    await pair.run(SOON_MS);
    expect([lacks(pair.secondary), lacksOfPeer(pair.primary)]).toEqual([[], []]);
    // Only the checks have noticed anything.
    expect(pair.states).toBe('ACTIVE/PASSIVE');
    expect(pair.codes).toEqual([]);
  },
);

test('the active loses the share, and with it the lock: it serves on, and both know what it lacks (§4)', async () => {
  const pair = await TestPair.startProtected();
  pair.share.hang(['primary']);
  await pair.run(SOON_MS);
  expect([pair.states, lacks(pair.primary), lacksOfPeer(pair.secondary)]).toEqual([
    'ACTIVE/PASSIVE',
    ['share'],
    ['share'],
  ]);

  pair.share.heal(['primary']);
  await pair.run(SOON_MS);
  expect(lacks(pair.primary)).toEqual([]);
});

test('looks don’t take the lock and write nothing (§4)', async () => {
  const pair = await TestPair.startProtected();
  const blocks = (): string[] =>
    [pair.share.blocks.primary, pair.share.blocks.secondary].map((file) => String(file?.bytes).trim());
  const before = blocks();
  await pair.run(60_000);
  expect(blocks().every((text, n) => text === before[n])).toBe(true);
  expect(pair.codes).toEqual([]);
});

test('clients are taken where a server says so with its beats, and nowhere else', async () => {
  const pair = await TestPair.startProtected();
  await pair.run(1_000);
  const takes = (): unknown[] => [
    pair.primary.server?.pair.takesClients,
    pair.secondary.server?.pair.peerTakesClients,
  ];
  expect(takes()).toEqual([true, true]);
  pair.primary.server?.pair.requestSwitchover('test');
  await pair.waitForStates('PASSIVE/ACTIVE');
  await pair.run(100);
  expect([takes(), pair.primary.server?.pair.peerTakesClients]).toEqual([[false, false], true]);
});

test('every look says when it was, by the clock on the wall (§4)', async () => {
  const pair = await TestPair.startProtected();
  await pair.run(SOON_MS);
  const looks = pair.secondary.server?.pair.health.all() ?? [];
  expect(looks.map(({ need }) => need).sort()).toEqual([
    'acknowledgements',
    'cable',
    'disk',
    'gateway',
    'integrity',
    'lock',
    'ports',
    'room',
    'share',
    'speed',
  ]);
  for (const { need, at } of looks) {
    expect(at, need).toBeLessThanOrEqual(pair.clock.wall());
    expect(at, need).toBeGreaterThan(pair.clock.wall() - SOON_MS);
  }
});
