/** `lockstep options`: prints every option of a profile with its meaning, unit, default and range. */
import type { Command } from 'commander';
import { optionRows, optionsText } from '../../profile/index.ts';
import { jsonText } from '../terminal/json-text.ts';

export function addOptionsCommand(program: Command): void {
  program
    .command('options')
    .description('print all options of a profile with their meanings, values and defaults')
    .option('--json', 'print JSON', false)
    .action(({ json }: Readonly<{ json: boolean }>) =>
      console.log(json ? jsonText({ options: optionRows() }) : optionsText()),
    );
}
