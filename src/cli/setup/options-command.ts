/** `lockstep options`: prints every option of a profile with its meaning, unit, default and range. */
import type { Command } from 'commander';
import { optionsText } from '../../profile/index.ts';

export function addOptionsCommand(program: Command): void {
  program
    .command('options')
    .description('print all options of a profile with their meanings, values and defaults')
    .action(() => console.log(optionsText()));
}
