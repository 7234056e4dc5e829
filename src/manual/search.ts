/** Searches the sections of the manual, and its error codes and keys. */
import MiniSearch from 'minisearch';
import type { Manual } from './manual.ts';
import { plainText } from './page.ts';
import { FILLERS, isSymptomWord, placesForSymptom, withJoinedCompounds, wordsOf } from './symptoms.ts';

/** `name`: what `lockstep help` takes to show it. */
type Hit = Readonly<{ name: string; title: string; excerpt: string }>;

type Item = Readonly<{ name: string; title: string; text: string; weight: number }>;

const EXCERPT_LENGTH = 150;
/** Long tables and the pages for contributors would hide the guides. */
const MINOR_PAGES = /^(internals\/(?!guarantees)|reference\/(api|conformance)$|changelog$|readme$)/;
const SYMPTOMS_MAX = 3;

export class ManualSearch {
  readonly #items: readonly Item[];
  readonly #index = new MiniSearch<Item & { id: number }>({
    fields: ['title', 'text'],
    tokenize: wordsOf,
    processTerm: (term) => (FILLERS.has(term.toLowerCase()) ? null : term.toLowerCase()),
  });

  constructor(manual: Manual) {
    this.#items = itemsOf(manual);
    this.#index.addAll(this.#items.map((item, id) => ({ id, ...item })));
  }

  /**
   * Returns the sections for the fault that the words describe, and then the best places that have all words. Only if there
   * are none, it allows typing errors, and then missing words.
   */
  find(query: string, countMax: number): Hit[] {
    const options = {
      combineWith: 'AND',
      prefix: (term: string) => term.length > 2,
      boost: { title: 3 },
      boostDocument: (id: number) => this.#items[id]?.weight ?? 1,
    } as const;
    const exact = this.#index.search(query, options);
    const near = exact.length > 0 ? exact : this.#index.search(query, { ...options, fuzzy: 0.25 });
    const results = near.length > 0 ? near : this.#index.search(query, { ...options, combineWith: 'OR' });
    const places = placesForSymptom(exact.length > 0 ? query : this.#corrected(query));
    const first = places
      .slice(0, SYMPTOMS_MAX)
      .flatMap((place) => this.#items.filter(({ name }) => name === place));
    const others = results.slice(0, countMax).flatMap(({ id, terms }) => {
      const item = this.#items[Number(id)];
      return item === undefined || first.includes(item) ? [] : hitOf(item, terms);
    });
    return [...first.map((item) => hitOf(item, [])), ...others].slice(0, countMax);
  }

  /** Replaces each word that the manual does not have with a similar one that it has. */
  #corrected(query: string): string {
    const similar = (word: string): string | undefined =>
      this.#index.search(word, { fuzzy: 0.3 })[0]?.terms[0];
    return wordsOf(withJoinedCompounds(query))
      .map((word) =>
        isSymptomWord(word) || this.#index.search(word).length > 0 ? word : (similar(word) ?? word),
      )
      .join(' ');
  }
}

const hitOf = ({ name, title, text }: Item, terms: readonly string[]): Hit => ({
  name,
  title,
  excerpt: excerptOf(text, terms),
});

function itemsOf(manual: Manual): Item[] {
  const entries = manual.entries();
  const pages = manual.subjects
    .filter((subject) => !entries.some(({ page }) => page.subject === subject))
    .map((subject) => manual.page(subject));
  return [
    ...pages.flatMap(({ subject, title, sections }) =>
      sections.map((section) => ({
        name: section.depth === 1 ? subject : `${subject}#${section.anchor}`,
        title: section.depth === 1 ? title : `${title}: ${section.title}`,
        text: section.blocks.map((block) => plainText([block])).join(' '),
        weight: MINOR_PAGES.test(subject) ? 0.2 : 1,
      })),
    ),
    ...entries.map(({ names, table }) => ({
      name: (names[0] ?? '').replaceAll('<name>', 'NAME'),
      title: names.join(', '),
      text: plainText([{ ...table, rows: table.rows.map((row) => row.slice(1)) }]),
      weight: 0.5,
    })),
  ];
}

/** Returns whole words around the first term that the text has. */
function excerptOf(text: string, terms: readonly string[]): string {
  const line = text.replaceAll(/\s+/g, ' ').trim();
  const found = terms.map((term) => line.toLowerCase().indexOf(term)).find((at) => at !== -1) ?? 0;
  const start = found < EXCERPT_LENGTH / 2 ? 0 : line.lastIndexOf(' ', found - EXCERPT_LENGTH / 4) + 1;
  const end = line.indexOf(' ', start + EXCERPT_LENGTH);
  return `${start > 0 ? '… ' : ''}${end === -1 ? line.slice(start) : `${line.slice(start, end)} …`}`;
}
