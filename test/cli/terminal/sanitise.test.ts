/** What commands print. */
import { expect, test } from 'vitest';
import { sanitiseOutput } from '../../../src/cli/terminal/sanitise.ts';

test('a reason that somebody gave does nothing to the terminal of who reads it', () => {
  const printed: unknown[][] = [];
  const output = {
    log: (...all: unknown[]) => void printed.push(all),
    error: (...all: unknown[]) => void printed.push(all),
  };
  sanitiseOutput(output);
  output.log('report  stopped (\u001b]0;title\u0007\u009b2J \u202egnp.exe)\n\tä 🙂');
  output.error('why: \r\u0000gone', 7);
  expect(printed).toEqual([['report  stopped ( ]0;title  2J  gnp.exe)\n\tä 🙂'], ['why:   gone', 7]]);
});
