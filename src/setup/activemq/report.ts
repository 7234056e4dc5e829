/** Collects what became of each setting, and prints it with possible losses and changed permissions first. */
import { visibleText } from '../../base/index.ts';
import type { ImportNote } from '../imported.ts';

const HEADINGS = {
  loss: 'Messages can be lost or stay behind',
  rights: 'Logins and permissions differ',
  unknown: 'Not understood, and not imported',
  differs: 'Other differences',
  common: 'The same for every site',
  translated: 'Translated',
  unneeded: 'Not needed',
} as const;

export type Outcome = keyof typeof HEADINGS;
export type SourceLocation = Readonly<{ where: string }>;

/** `differences`: the lines that an operator must read. `whole`: the text of the file. */
export type ReportText = Readonly<{ differences: readonly string[]; whole: string }>;

/** Texts name settings, users and destinations, but never hold a value that could be a secret. */
export class Report {
  readonly #notes = new Map<string, ImportNote & Readonly<{ outcome: Outcome }>>();

  add(outcome: Outcome, { where }: SourceLocation, text: string): void {
    this.#notes.set(`${where} ${text}`, { outcome, where, text });
  }

  text(): ReportText {
    const differences = this.#lines(['loss', 'rights', 'unknown', 'differs', 'common']);
    const rest = this.#lines(['translated', 'unneeded']);
    return { differences: differences.slice(1), whole: `${[...differences, ...rest].slice(1).join('\n')}\n` };
  }

  #lines(outcomes: readonly Outcome[]): string[] {
    const byPlace = new Intl.Collator('en', { numeric: true });
    return outcomes.flatMap((outcome) => {
      const lines = [...this.#notes.values()]
        .filter((note) => note.outcome === outcome)
        .sort((one, other) => byPlace.compare(one.where, other.where))
        .map(({ where, text }) => visibleText(`  ${where}: ${text}`));
      return lines.length === 0 ? [] : ['', `${HEADINGS[outcome]}:`, ...lines];
    });
  }
}
