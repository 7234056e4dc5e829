/** `lockstep help`: shows the help of a command, or else looks the words up in the manual. */
import { readdir, readFile } from 'node:fs/promises';
import type { Command } from 'commander';
import { errorText } from '../../base/index.ts';
import { readManual } from '../../io/system/index.ts';
import { Manual, ManualSearch, placeText, type Place } from '../../manual/index.ts';
import { projectDirectory } from '../../profile/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { wrapLines } from '../terminal/wrap.ts';
import { entryLines, pageLines } from './page-lines.ts';

const HITS_MAX = 8;

/** `program`: has the command that the first word names, if any. */
export async function showHelp(program: Command, typed: readonly string[]): Promise<void> {
  // The flags of a command may follow its name. A flag alone is searched for.
  const firstFlag = typed.findIndex((word) => word.startsWith('-'));
  const words = firstFlag > 0 ? typed.slice(0, firstFlag) : typed;
  const query = words.join(' ').trim();
  if (query === '') return program.outputHelp();
  const command = commandNamed(program, words);
  if (command === undefined) return console.log(manualLines(await loadManual(), query).join('\n'));
  command.outputHelp();
  // The help of a command does not depend on the manual.
  const manual = await loadManual().catch(() => null);
  if (manual !== null) for (const line of pageHints(manual, manual.placesNamed(query))) console.log(line);
}

function commandNamed(parent: Command, [word, ...rest]: readonly string[]): Command | undefined {
  if (word === undefined || /^(primary|secondary)$/.test(word))
    return parent.parent === null ? undefined : parent;
  const below = parent.commands.find((one) => one.name() === word);
  return below === undefined ? undefined : commandNamed(below, rest);
}

async function loadManual(): Promise<Manual> {
  try {
    return new Manual(await readManual(projectDirectory, { readdir, readFile }));
  } catch (error) {
    throw new CliError('LS_CLI_MANUAL', cliErrors.LS_CLI_MANUAL(errorText(error)), exitCode('fault'));
  }
}

export function manualLines(manual: Manual, query: string): string[] {
  const [place, ...others] = manual.placesNamed(query);
  if (place !== undefined)
    return [...pageLines(manual, manual.page(place.subject), place.anchor), ...pageHints(manual, others)];
  const entries = manual.entriesNamed(query);
  if (entries.length > 0) return entryLines(manual, entries);
  const hits = new ManualSearch(manual).find(query, HITS_MAX);
  if (hits.length === 0) throw new CliError('LS_CLI_HELP', cliErrors.LS_CLI_HELP(query), exitCode('usage'));
  return [
    `Best matches in the manual for ${JSON.stringify(query)}:`,
    ...hits.flatMap(({ name, title, excerpt }) => [
      '',
      ...wrapLines(title),
      ...(excerpt === '' ? [] : wrapLines(excerpt, 76).map((line) => `    ${line}`)),
      `    lockstep help ${name}`,
    ]),
  ];
}

const pageHints = (manual: Manual, places: readonly Place[]): string[] =>
  places.length === 0
    ? []
    : [
        '',
        'See also in the manual:',
        ...places.map(
          (place) => `  lockstep help ${placeText(place)}  (${manual.page(place.subject).title})`,
        ),
      ];
