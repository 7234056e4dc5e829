/** A pair with the timeouts that users have, on a slow line, and what the tests of such a pair share. */
import { expect, onTestFailed } from 'vitest';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import type { DoctorReport } from '../../../src/core/doctor/index.ts';
import { SlowLine, type LineSettings } from '../machines/slow-line.ts';
import { shippedTimeouts, type PairUnderTest } from './pair.ts';
import { RELEASE_0_4, releasedProgram } from './releases.ts';
import { freshPair } from './traffic.ts';

export const isRoot = process.getuid?.() === 0;

type SlowPairOptions = LineSettings &
  Readonly<{ timeouts?: 'default' | 'short'; sets?: readonly string[]; mtu?: number }>;

/** The servers are not started. After their first start, the primary is active. */
export async function slowPair({ timeouts = 'default', sets = [], mtu, ...settings }: SlowPairOptions) {
  // Older releases don't know that key.
  const timing = shippedTimeouts(timeouts).filter((set) => !set.includes('ackDelayMax'));
  const pair = await freshPair([...timing, 'backchannel.dialInterval=250', ...sets]);
  onTestFailed(() => console.log(pair.transcript()));
  return { pair, line: await SlowLine.between(pair, settings, mtu) };
}

/** Returns false if this clone does not have release 0.4.0. */
export async function useOlderRelease(pair: PairUnderTest, name: ServerName): Promise<boolean> {
  const main = await releasedProgram(RELEASE_0_4);
  if (main !== null) pair.hosts[name] = { ...pair.hosts[name], main };
  return main !== null;
}

/** Returns a check that neither server has changed its state or lost the other one since this call. */
export function watchStates(pair: PairUnderTest): () => void {
  const marks = SERVERS.map((name) => pair.server(name)).map(({ lines }) => ({ lines, from: lines.length }));
  return () =>
    expect(
      marks
        .flatMap(({ lines, from }) => lines.slice(from))
        .filter((line) => /Server (switched to|is DEAD)/.test(line)),
    ).toEqual([]);
}

/** Runs `lockstep doctor`, and returns its report and its finding about the line. */
export async function examine(line: SlowLine, on: ServerName) {
  const { code, output } = await line.run('doctor --json --on', on);
  const report = JSON.parse(output) as DoctorReport;
  return { code, report, finding: report.findings.find(({ check }) => check === 'line') };
}
