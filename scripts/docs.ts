/**
 * Generates parts of the manual:
 * - docs/reference/options.md, from the options
 * - the tables of docs/reference/conformance.md, from the statements of the specifications and the titles of
 *   the tests that cite them
 * - docs/internals/benchmarks.md, from the benchmarks
 * - the tables of docs/operate/monitoring.md, from the metrics
 * - the imports in docs/internals/architecture.md, from their rules
 * - the routes of docs/reference/api.md, from the schemas of the admin API
 *
 * `--check` writes nothing, and fails if something is out of date.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventTypes, type EventField } from '../src/core/events/index.ts';
import { optionsManual, projectDirectory } from '../src/profile/index.ts';
import { apiPage } from './api-page.ts';
import { benchesPage } from './bench/registry.ts';
import { monitoringPage } from './monitoring-page.ts';
import { conformancePage } from './conformance-page.ts';
import { importsList } from './tidy/import-rules.ts';

const EVENTS_SECTION = /(<!-- events -->\n\n)[^]*?<!-- end -->/;
const IMPORTS_SECTION = /(<!-- imports -->\n\n)[^]*?<!-- end -->/;

/** Returns every generated file with its current content. */
export function generatedFiles(root: string): Map<string, string> {
  const made = new Map([[join(root, 'docs/reference/options.md'), optionsManual()]]);
  const conformance = join(root, 'docs/reference/conformance.md');
  const page = contentOf(conformance);
  if (page !== null) made.set(conformance, conformancePage(root, page));
  const benchmarks = join(root, 'docs/internals/benchmarks.md');
  if (contentOf(benchmarks) !== null) made.set(benchmarks, benchesPage());
  const monitoring = join(root, 'docs/operate/monitoring.md');
  const watched = contentOf(monitoring);
  if (watched !== null) made.set(monitoring, monitoringPage(watched));
  const api = join(root, 'docs/reference/api.md');
  const routes = contentOf(api);
  if (routes !== null) made.set(api, apiPage(routes));
  const alarms = join(root, 'docs/operate/alerts.md');
  const manual = contentOf(alarms);
  if (manual !== null)
    made.set(
      alarms,
      manual.replace(EVENTS_SECTION, (_, begin: string) => `${begin}${eventsPage()}\n\n<!-- end -->`),
    );
  const architecture = join(root, 'docs/internals/architecture.md');
  const directories = contentOf(architecture);
  if (directories !== null)
    made.set(
      architecture,
      directories.replace(IMPORTS_SECTION, (_, begin: string) => `${begin}${importsList()}\n\n<!-- end -->`),
    );
  return made;
}

/** Returns the table of events, for the conditions of triggers. */
function eventsPage(): string {
  const rows = Object.entries(eventTypes).flatMap(([type, { meaning, fields }]) => [
    `| **\`${type}\`** | ${meaning} | |`,
    ...Object.entries<EventField>(fields).map(
      ([name, field]) => `| \`${name}\` | ${field.meaning} | ${String(field.example)} |`,
    ),
  ]);
  return ['| event, field | | example |', '|---|---|---|', ...rows].join('\n');
}

if (process.argv[1] === import.meta.filename) {
  const stale = [...generatedFiles(projectDirectory)].filter(([file, text]) => contentOf(file) !== text);
  for (const [file, text] of stale) {
    if (process.argv.includes('--check')) console.error(`${file}: out of date; run npx tsx scripts/docs.ts`);
    else writeFileSync(file, text);
  }
  if (process.argv.includes('--check') && stale.length > 0) process.exitCode = 1;
}

function contentOf(file: string): string | null {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return null;
  }
}
