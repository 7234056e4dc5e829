/**
 * The long rounds of the exploration, each run completely with the built program. The quick ones are in
 * test/verify/explorer/explore.test.ts. Source: PROTOCOL.md §2, §3; docs/internals/guarantees.md.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { rounds } from '../../src/verify/explorer/index.ts';
import { ClientProcess } from '../support/processes/client-process.ts';

// The largest takes a minute of CPU time, and test machines are often busy.
const ROUND_MS_MAX = 1_500_000;

test.each(rounds.filter(({ size }) => size === 'long'))(
  '$title: in every run all that must hold holds, and there is a way back (§2, §3)',
  { timeout: ROUND_MS_MAX },
  async ({ name }) => {
    const program = new ClientProcess([process.execPath, 'dist/cli/main.js', 'explore', '--round', name]);

    expect(await program.ended, program.lines.join('\n')).toBe(0);
    expect(program.lines[0]).toContain('all there are');
    expect(program.lines.at(-1)).toBe('Everything holds.');
  },
);
