/** What `lockstep doctor` says about a witness. Source: docs/operate/doctor.md. */
import { expect, test } from 'vitest';
import { sameWitnessFinding, estimateFailovers, witnessFindings } from '../../../src/core/doctor/index.ts';
import type { WitnessProbeResult, WitnessFacts } from '../../../src/core/doctor/witness.ts';
import { pairOptions, type PairOptions } from '../../../src/core/pair/options.ts';

const WELL: WitnessProbeResult = {
  kind: 'answered',
  roundTripMs: 2,
  release: '0.10.0',
  machine: 'pi',
  storeMs: 100,
  freeBytes: 2 ** 30,
  pair: {},
};

const problems = (response: WitnessFacts['response'], isPeerElsewhere = true): string[] =>
  witnessFindings({ host: '10.0.0.9', response, own: { release: '0.10.0', machine: 'srv' }, isPeerElsewhere })
    .filter(({ gravity }) => gravity !== 'fine')
    .map(({ gravity, text, remedy }) => `${gravity}: ${text} ${remedy}`);

test('a witness on a third machine is in order, even with a newer release', () => {
  expect(problems(WELL)).toEqual([]);
  expect(problems({ ...WELL, release: '1.0.0' })).toEqual([]);
});

test.each<[Partial<WitnessProbeResult>, RegExp]>([
  [{ machine: 'srv' }, /^repair: The witness runs on this server's machine/],
  [{ storeMs: 101 }, /^think: The witness takes more than 100 ms/],
  [{ freeBytes: 0, storeMs: null }, /^think: .*no free space/],
  [{ pair: { unwritable: "it can't write (EROFS). Check it" } }, /^think: It can't write \(EROFS\)\. A/],
  [{ release: '0.9.0' }, /^think: The witness runs release 0\.9\.0, which is older/],
])('%j is one finding', (change, finding) => {
  expect(problems({ ...WELL, ...change })).toEqual([expect.stringMatching(finding)]);
});

test('a pair on one machine may have its witness there too', () => {
  expect(problems({ ...WELL, machine: 'srv' }, false)).toEqual([]);
});

test('a witness that refuses the pair must be repaired, with the remedy of its error', () => {
  expect(problems({ kind: 'refused', why: 'the witness at 10.0.0.9 refuses. Add the pair' })).toEqual([
    'repair: The witness at 10.0.0.9 refuses. If a server fails now, service stops. Add the pair.',
  ]);
});

test('two witnesses must be repaired', () => {
  expect(sameWitnessFinding('a', 'b')?.gravity).toBe('repair');
  expect(sameWitnessFinding('a', 'a')?.gravity).toBe('fine');
  expect(sameWitnessFinding('a', null)).toBeNull();
});

test('after a power cut, clients wait for the peer timeout and no lease', () => {
  const usual = Object.entries(pairOptions).map(([key, option]) => [key, option.default]);
  const timing = Object.fromEntries(usual) as PairOptions;
  const waits = estimateFailovers({ timing, share: 'witness', shareMs: 5, freeMs: null });
  expect(waits.filter(({ what }) => what.includes('power'))).toEqual([
    { what: 'a machine loses power', ms: 3_550 },
  ]);
});
