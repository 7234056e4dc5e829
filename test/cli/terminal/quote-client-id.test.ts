import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { quoteClientId } from '../../../src/cli/terminal/quote-client-id.ts';

test.each([
  ['pump-7', 'pump-7'],
  ['two words', "'two words'"],
  ['\u001b[2Jgone', "$'\\U0000001b[2Jgone'"],
  ['a\u202eb\u009bc', "$'a\\U0000202eb\\U0000009bc'"],
  ["it's \\ a\nline", "$'it\\'s \\\\ a\\U0000000aline'"],
])(
  'what a client calls itself does nothing to a terminal, and a shell reads it back: %j',
  (word, written) => {
    expect(quoteClientId(word)).toBe(written);
    const { stdout } = spawnSync('bash', ['-c', `printf %s ${written}`], { env: { LC_ALL: 'C.UTF-8' } });
    expect(stdout.toString()).toBe(word);
  },
);
