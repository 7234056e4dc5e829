/** Searches the sections of the manual, and its error codes and keys. */
import MiniSearch from 'minisearch';
import type { Manual } from './manual.ts';
import { plainText } from './page.ts';

/** `name`: what `lockstep help` takes to show it. */
type Hit = Readonly<{ name: string; title: string; excerpt: string }>;

type Item = Readonly<{ name: string; title: string; text: string; weight: number }>;

const EXCERPT_LENGTH = 150;
/** Long tables and the pages for contributors would hide the guides. */
const MINOR_PAGES = /^(internals\/(?!guarantees)|reference\/(api|conformance)$|changelog$|readme$)/;
/** Words of a question that say nothing about its subject. */
const FILLERS = new Set('a an are can do does how i is my of the to what why'.split(' '));

export class ManualSearch {
  readonly #items: readonly Item[];
  readonly #index = new MiniSearch<Item & { id: number }>({
    fields: ['title', 'text'],
    tokenize: (text) => text.split(/[^\p{L}\p{N}]+/u),
    processTerm: (term) => (FILLERS.has(term.toLowerCase()) ? null : term.toLowerCase()),
  });

  constructor(manual: Manual) {
    this.#items = itemsOf(manual);
    this.#index.addAll(this.#items.map((item, id) => ({ id, ...item })));
  }

  /** Returns the best places that have all words. Only if there are none, it allows typing errors. */
  find(query: string, countMax: number): Hit[] {
    const options = {
      combineWith: 'AND',
      prefix: (term: string) => term.length > 2,
      boost: { title: 3 },
      boostDocument: (id: number) => this.#items[id]?.weight ?? 1,
    } as const;
    const exact = this.#index.search(query, options);
    const results = exact.length > 0 ? exact : this.#index.search(query, { ...options, fuzzy: 0.25 });
    return results.slice(0, countMax).flatMap(({ id, terms }) => {
      const item = this.#items[Number(id)];
      return item === undefined
        ? []
        : { name: item.name, title: item.title, excerpt: excerptOf(item.text, terms) };
    });
  }
}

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
