/** Lays out pages of the manual for a terminal. A link becomes the command that shows its target. */
import {
  placeText,
  type Entry,
  type Manual,
  type MarkedToken,
  type Page,
  type Token,
  type Tokens,
} from '../../manual/index.ts';
import { WIDTH, wrapLines } from '../terminal/wrap.ts';

const indented = (lines: readonly string[], first: string): string[] =>
  lines.map((line, n) => `${n === 0 ? first : ' '.repeat(first.length)}${line}`.trimEnd());

const separated = (groups: readonly (readonly string[])[]): string[] =>
  groups.filter((lines) => lines.length > 0).flatMap((lines, n) => (n === 0 ? lines : ['', ...lines]));

/** Returns the section with its subsections; the whole page if it has no such heading. */
export function pageLines(manual: Manual, page: Page, anchor: string): string[] {
  const layout = new Layout(manual, page);
  const rest = page.sections.slice(
    Math.max(
      0,
      page.sections.findIndex((one) => one.anchor === anchor),
    ),
  );
  const end = rest.findIndex(({ depth }, n) => n > 0 && depth <= (rest[0]?.depth ?? 0));
  return separated(
    rest
      .slice(0, end === -1 ? undefined : end)
      .flatMap(({ title, depth, blocks }) => [
        [title, (['=', '-'][depth - 1] ?? '.').repeat(Math.min(title.length, WIDTH))],
        ...blocks.map((block) => layout.block(block, WIDTH)),
      ]),
  );
}

export const entryLines = (manual: Manual, entries: readonly Entry[]): string[] =>
  separated(entries.map(({ page, table }) => new Layout(manual, page).block(table, WIDTH)));

class Layout {
  readonly #manual: Manual;
  readonly #page: Page;

  constructor(manual: Manual, page: Page) {
    this.#manual = manual;
    this.#page = page;
  }

  block(block: Token, width: number): string[] {
    const token = block as MarkedToken; // No extension adds others.
    // Commands are never wrapped, because operators copy them.
    if (token.type === 'code') return indented(token.text.trimEnd().split('\n'), '    ');
    if (token.type === 'table') return this.#table(token, width);
    if (token.type === 'blockquote') return indented(this.#blocks(token.tokens, width - 2), '  ');
    if (token.type === 'list')
      return token.items.flatMap((item, n) => {
        const mark = token.ordered ? `${Number(token.start) + n}. ` : '- ';
        return indented(this.#blocks(item.tokens, width - mark.length), mark);
      });
    const text = this.#inline([token]).trim();
    return text === '' ? [] : wrapLines(text, width);
  }

  #blocks(tokens: readonly Token[], width: number): string[] {
    return separated(tokens.map((token) => this.block(token, width)));
  }

  /** A table that is too wide becomes a paragraph for each row. */
  #table({ header, rows }: Tokens.Table, width: number): string[] {
    const [labels = [], ...texts] = [header, ...rows].map((row) =>
      row.map(({ tokens }) => this.#inline(tokens)),
    );
    const widths = labels.map((label, n) =>
      Math.max(label.length, ...texts.map((row) => row[n]?.length ?? 0)),
    );
    if (texts.length > 1 && widths.reduce((sum, one) => sum + one + 2, -2) <= width)
      return [labels, ...texts].map((row) =>
        row
          .map((cell, n) => cell.padEnd(widths[n] ?? 0))
          .join('  ')
          .trimEnd(),
      );
    return separated(
      texts.map(([first = '', ...cells]) => [
        ...wrapLines(first, width),
        ...cells.flatMap((cell, n) => {
          const label = cells.length === 1 || labels[n + 1] === '' ? '' : `${labels[n + 1] ?? ''}: `;
          return cell === '' ? [] : indented(wrapLines(label + cell, width - 4), '    ');
        }),
      ]),
    );
  }

  #inline(tokens: readonly Token[]): string {
    return (tokens as readonly MarkedToken[])
      .map((token) => {
        if (token.type === 'image') return '';
        if (token.type === 'link') return this.#link(token);
        if (token.type === 'html' && /^<(br|!--)/.test(token.text)) return ' ';
        if ('tokens' in token) return this.#inline(token.tokens);
        return 'text' in token ? token.text : ' ';
      })
      .join('');
  }

  #link({ href, tokens }: Tokens.Link): string {
    const text = this.#inline(tokens);
    const place = this.#manual.target(this.#page.path, href);
    if (place !== null) return `${text} (lockstep help ${placeText(place)})`;
    return /^https?:/.test(href) && href !== text ? `${text} (${href})` : text;
  }
}
