/** Parses one page of the manual into its sections. */
import { Lexer, type MarkedToken, type Token, type Tokens } from 'marked';

export type { MarkedToken, Token, Tokens };

/** A heading, and the blocks up to the next one. `depth`: 1 for the title. */
type Section = Readonly<{ anchor: string; title: string; depth: number; blocks: Token[] }>;

/** `subject`: its name for `lockstep help`, for example `operate/status`. */
export type Page = Readonly<{ subject: string; path: string; title: string; sections: readonly Section[] }>;

/** A row of a table that starts with names, such as an error code or a key. `table` has only that row. */
export type Entry = Readonly<{ page: Page; anchor: string; names: readonly string[]; table: Tokens.Table }>;

export const subjectOf = (path: string): string => path.toLowerCase().replace(/^docs\/|\.md$/g, '');

export function parsePage(path: string, markdown: string): Page {
  const sections: Section[] = [];
  for (const block of Lexer.lex(markdown) as MarkedToken[]) {
    if (block.type === 'heading') {
      const title = plainText(block.tokens);
      sections.push({ anchor: newAnchor(title, sections), title, depth: block.depth, blocks: [] });
    } else if (block.type !== 'space' && block.type !== 'html') sections.at(-1)?.blocks.push(block);
  }
  return { subject: subjectOf(path), path, title: sections[0]?.title ?? path, sections };
}

/** As on GitHub, a repeated heading gets a number. */
function newAnchor(title: string, earlier: readonly Section[]): string {
  const first = title
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
  const taken = new Set(earlier.map(({ anchor }) => anchor));
  let anchor = first;
  for (let count = 1; taken.has(anchor); count++) anchor = `${first}-${count}`;
  return anchor;
}

export const entriesOf = (page: Page): Entry[] =>
  page.sections.flatMap(({ anchor, blocks }) =>
    (blocks as MarkedToken[])
      .filter((block) => block.type === 'table')
      .flatMap((table) =>
        table.rows.map((row) => ({
          page,
          anchor,
          names: (row[0]?.tokens ?? [])
            .filter(({ type }) => type === 'codespan')
            .map((name) => plainText([name])),
          table: { ...table, rows: [row] },
        })),
      )
      .filter(({ names }) => names.length > 0),
  );

/** Returns the words without any markup. */
export const plainText = (tokens: readonly Token[]): string =>
  (tokens as readonly MarkedToken[]).map(textOf).join('');

function textOf(token: MarkedToken): string {
  if (token.type === 'table')
    return token.rows
      .flat()
      .map((cell) => `${plainText(cell.tokens)} `)
      .join('');
  if (token.type === 'list') return token.items.map((item) => `${plainText(item.tokens)} `).join('');
  if (token.type === 'image') return '';
  if ('tokens' in token) return plainText(token.tokens);
  return 'text' in token ? token.text : ' ';
}
