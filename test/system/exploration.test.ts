/**
 * The quick and the long rounds of the exploration. They run in the built program, which is much faster than
 * the sources under vitest. Source: PROTOCOL.md §2, §3; docs/internals/verification.md.
 */
import { expect, test } from 'vitest';
import { rounds } from '../../src/verify/explorer/index.ts';
import { ClientProcess } from '../support/processes/client-process.ts';

// The largest takes a minute of CPU time, and test machines are often busy.
const ROUND_MS_MAX = 1_500_000;
const QUICK_STATES_MAX = 300_000;
/** Of these quick rounds, only the long tests explore more than the first states. */
const SHORTENED = ['slow', 'lies', 'torn', 'cloned', 'witness-crash', 'crashes'];

const explore = (...words: string[]): ClientProcess =>
  new ClientProcess([process.execPath, 'dist/cli/main.js', 'explore', '--round', ...words]);

for (const name of SHORTENED)
  test(
    `everything holds in the first states of the round ${name} (§2, §3)`,
    { tags: name.includes('crash') ? [] : ['slow'] },
    async () => {
      const program = explore(name, '--states', '4000');
      const [code, [result = '']] = [await program.ended, program.lines];
      const isWhole = result.includes('all there are');
      expect(code, program.lines.join('\n')).toBe(isWhole ? 0 : 5);
      expect(program.lines.at(-1)).toMatch(isWhole ? /^Everything holds\.$/ : /^Not finished: /);
    },
  );

for (const { name, title, size, checksLiveness } of rounds.filter((one) => one.size !== 'large'))
  test(
    `${title}: in every run all that must hold holds, and there is a way back (§2, §3)`,
    { tags: size === 'long' || SHORTENED.includes(name) ? ['long'] : ['slow'], timeout: ROUND_MS_MAX },
    async () => {
      const limit = size === 'quick' ? ['--states', String(QUICK_STATES_MAX)] : [];
      const program = explore(name, ...limit);

      expect(await program.ended, program.lines.join('\n')).toBe(0);
      const [result = ''] = program.lines;
      expect(result).toContain('all there are');
      expect(result.includes('can always recover'), result).toBe(checksLiveness);
      expect(program.lines.at(-1)).toBe('Everything holds.');
    },
  );
