/**
 * The verdict of a pair with a witness refers to the witness, and explains what a failure would mean. Source:
 * docs/setup/witness.md.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { statusScreen } from '../../../src/cli/status/status-screen.ts';
import { parseEvent, describeEvent } from '../../../src/core/events/index.ts';
import { withLockLabels, lockLabels } from '../../../src/core/pair/index.ts';
import { pairVerdict } from '../../../src/core/verdict/index.ts';
import { projectDirectory } from '../../../src/profile/index.ts';
import { active, alone, healthResult, passive } from '../../support/samples/server-status.ts';
import type { ServerStatus } from '../../../src/reports/index.ts';

const SITE = { kind: 'witness', path: '10.0.0.9:8303' } as const;
const OF_A_SHARE = /\bshare\b|lock file|\bblock\b|file server|mount/;
const SILENT = { why: 'the witness is not responding', remedy: lockLabels(SITE).ifSilent };

const withWitness = (one: ServerStatus): ServerStatus => ({ ...one, lock: { ...one.lock, ...SITE } });
const cutOff = (one: ServerStatus): ServerStatus => ({
  ...withWitness(one),
  looks: [
    healthResult('gateway', { why: 'the gateway is silent', remedy: 'fix it' }),
    healthResult('share', SILENT),
  ],
});

test('while the witness is away, the verdict says once what a failure would mean and what to do', () => {
  expect(pairVerdict({ primary: cutOff(active), secondary: cutOff(passive) })).toEqual({
    word: 'AT RISK',
    means: expect.stringContaining('If either server fails now, service stops until') as string,
    why: 'both servers: the witness is not responding',
    todo: expect.stringMatching(
      /^Start lockstep-witness on 10\.0\.0\.9, or fix the network to it\./,
    ) as string,
  });
});

test('if one server is missing the witness, the failure of the other one stops the service', () => {
  const { means } = pairVerdict({ primary: withWitness(active), secondary: cutOff(passive) });
  expect(means).toContain('If the primary fails now');
});

test('a server that is alone depends on its witness', () => {
  const { means } = pairVerdict({ primary: withWitness(alone), secondary: null });
  expect(means).toContain('If it or the witness fails, service stops');
});

test.each<[string, Partial<ServerStatus>]>([
  ['holds back', { isHoldingBack: true }],
  ['has no lock', { lock: { ...SITE, isHeld: false, isKeeperAlive: true } }],
  ['waits', { state: 'WAITING', share: { isReachable: false, recordVersion: 3 } }],
])('no screen speaks of a share if a server with a witness %s', (_, change) => {
  const pair = { primary: { ...withWitness(active), ...change }, secondary: null };
  const text = `${Object.values(pairVerdict(pair)).join(' ')} ${statusScreen(pair)}`;
  expect(text).toContain('witness');
  expect(text).not.toMatch(OF_A_SHARE);
});

test('each reason of a rule that names the share has words for a witness', () => {
  const directory = join(projectDirectory, 'src/core/pair');
  const reasons = ['claim.ts', 'grow.ts', 'none.ts', 'turn.ts']
    .flatMap((name) => readFileSync(join(directory, name), 'utf8').split('\n'))
    .filter((line) => !/^\s*(\/?\*|\/\/)/.test(line))
    .flatMap((line) => line.match(/'[^']* [^']*'|"[^"]*"|`[^`]*`/g) ?? [])
    .filter((text) => /\bshare\b|lock file/.test(text));
  expect(reasons.length).toBeGreaterThan(10);
  expect(reasons.map((text) => withLockLabels(SITE, text)).filter((text) => OF_A_SHARE.test(text))).toEqual(
    [],
  );
  expect(reasons.map((text) => withLockLabels({ path: '/mnt/a.lck' }, text))).toEqual(reasons);
});

test('an event keeps the need share, and its sentence has the word of its pair', () => {
  const sentence = (more: object): string => {
    const fields = { need: 'share', met: 'yes', why: '', todo: '', ...more };
    const event = parseEvent({ type: 'need', at: 0, server: 'primary', fields });
    return event === null ? '' : describeEvent(event);
  };
  expect(sentence({ lock: 'witness' })).toBe('has the witness again');
  expect(sentence({})).toBe('has the share again');
});
