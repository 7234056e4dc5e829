/** Lays out the help of every command, with its own flags first. */
import { Help, Option, type HelpConfiguration } from 'commander';
import { parseDuration } from '../terminal/duration.ts';

const TARGET_FLAGS = ['--pair', '--profile', '--kind', '--set', '--on'];
const [OWN_HEADING, TARGET_HEADING] = ['Options:', 'Which pair and server:'];

const usual = new Help();

export const HELP_STYLE: HelpConfiguration = {
  optionDescription,
  // The first page lists only the names, so that each description has more of its line.
  subcommandTerm: (command) =>
    command.parent?.parent === null ? command.name() : usual.subcommandTerm(command),
  groupItems: (all, visible, headingOf) => {
    const groups = usual.groupItems(all, visible, (item) =>
      item instanceof Option && TARGET_FLAGS.includes(item.long ?? '') ? TARGET_HEADING : headingOf(item),
    );
    return new Map([...groups].sort(([a], [b]) => Number(b === OWN_HEADING) - Number(a === OWN_HEADING)));
  },
};

/** Omits defaults that say nothing, and shows durations as users type them. */
function optionDescription(option: Option): string {
  const value: unknown = option.defaultValue;
  if (value === false || (Array.isArray(value) && value.length === 0)) return option.description;
  return option.parseArg === parseDuration && typeof value === 'number'
    ? `${option.description} (default: ${value / 1_000}s)`
    : usual.optionDescription(option);
}
