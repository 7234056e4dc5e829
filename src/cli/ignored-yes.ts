/** Defines `--yes` for commands that ask nothing, but for which the manual of the last release shows it. */
import { Option } from 'commander';

export const ignoredYes = (): Option => new Option('--yes').hideHelp();
