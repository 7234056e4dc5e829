/**
 * Generates parts of docs/operate/monitoring.md: the answers of `/health`, and all metrics. The rest of the
 * page is written by hand.
 */
import { HEALTH_ENDPOINTS, METRICS } from '../src/admin/index.ts';

export function monitoringPage(page: string): string {
  const health = Object.entries(HEALTH_ENDPOINTS).map(
    ([path, { meaning }]) => `| \`${path}\` | ${meaning} |`,
  );
  const metrics = METRICS.map(({ name, type, meaning }) => `| \`${name}\` | ${type} | ${meaning} |`);
  return filled(filled(page, 'health', ['| path | returns 200 if |', '|---|---|', ...health]), 'metrics', [
    '| metric | type | |',
    '|---|---|---|',
    ...metrics,
  ]);
}

const filled = (page: string, part: string, lines: readonly string[]): string =>
  page.replace(
    new RegExp(`(<!-- ${part}: .*-->\n)[^]*?(<!-- /${part} -->)`),
    (_, begin: string, end: string) => `${begin}\n${lines.join('\n')}\n\n${end}`,
  );
