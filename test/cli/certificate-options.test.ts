/** The names and the type of key for certificates, as people type them. */
import { Command } from 'commander';
import { expect, test } from 'vitest';
import { certificateOptions, choicesOf } from '../../src/cli/setup/certificate-options.ts';

function chosenBy(...words: string[]) {
  const command = new Command().exitOverride().configureOutput({ writeErr: () => undefined });
  for (const option of certificateOptions()) command.addOption(option);
  return choicesOf(command.parse(words, { from: 'user' }).opts());
}

test.each([
  ['MQ.Example.org., *.plant.test;[FD00::7]', ['mq.example.org', '*.plant.test', 'fd00::7']],
  ['müller.example', ['xn--mller-kva.example']],
  ['None', []],
])('%s', (typed, names) => {
  expect(chosenBy('--certificate-names', typed, '--key-type', 'RSA')).toEqual({ names, keyType: 'rsa' });
});

test.each([
  ['mqtts://mq.example.org:8883', 'is more than a host'],
  ['*.10.0.0.1', 'only names can have'],
  ['', 'at least one name'],
])('"%s" is refused', (typed, why) => {
  expect(() => chosenBy('--certificate-names', typed)).toThrow(why);
});
