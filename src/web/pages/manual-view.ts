/**
 * Turns the manual into elements, never into HTML text. It imports no code of the console, not even Preact, because
 * it is built as a file of its own, which the page may load from the other server.
 */
import type { ComponentChildren, h as createElement, VNode } from 'preact';
import {
  Manual,
  ManualSearch,
  type MarkedToken,
  type Page,
  type Token,
  type Tokens,
  placeText,
  plainText,
} from '../../manual/index.ts';

const HITS_MAX = 20;
const TAGS: Readonly<Record<string, string>> = {
  paragraph: 'p',
  strong: 'strong',
  em: 'em',
  blockquote: 'blockquote',
  list_item: 'li',
};

/** Returns the name of the file if the path leads to a picture of the manual. */
const pictureIn = (path: string): string | null =>
  /^(?:\.\.\/|docs\/)*pictures\/([\w-]+\.(?:png|svg))$/.exec(path)?.[1] ?? null;

const addressOf = (name: string): string => `#manual/${name.replace('#', '~')}`;

const nameIn = (route: string): string => route.replace('~', '#').replaceAll('%20', ' ') || 'manual';

export class ManualView {
  readonly #h: typeof createElement;
  readonly #manual: Manual;
  readonly #loadPicture: (name: string) => Promise<Blob>;
  /** The addresses of the pictures that were loaded. */
  readonly #pictures = new Map<string, string>();
  #search: ManualSearch | null = null;

  constructor(
    h: typeof createElement,
    files: Readonly<Record<string, string>>,
    loadPicture: (name: string) => Promise<Blob>,
  ) {
    this.#h = h;
    this.#loadPicture = loadPicture;
    this.#manual = new Manual(files);
  }

  /** `route`: a name as for `lockstep help`, with `~` before a heading. */
  render(route: string, query: string): ComponentChildren {
    if (query.trim() !== '') return this.#results(query);
    const picture = pictureIn(route);
    return picture === null
      ? this.#named(nameIn(route))
      : [
          this.#element('h1', {}, `Picture ${picture}`),
          this.#picture(picture, 'The page that the link has named'),
        ];
  }

  scrollTo(route: string): void {
    const heading = document.getElementById(
      `manual-${this.#manual.placesNamed(nameIn(route))[0]?.anchor ?? ''}`,
    );
    if (heading === null) scrollTo(0, 0);
    else heading.scrollIntoView();
  }

  #element(tag: string, props: Readonly<Record<string, unknown>>, ...children: ComponentChildren[]): VNode {
    return this.#h(tag, { ...props }, ...children) as VNode;
  }

  #named(name: string): ComponentChildren {
    const [place] = this.#manual.placesNamed(name);
    if (place !== undefined) {
      const page = this.#manual.page(place.subject);
      return page.sections.map(({ anchor, title, depth, blocks }) => [
        this.#element(`h${depth}`, { id: depth === 1 ? undefined : `manual-${anchor}` }, title),
        this.#tokens(page, blocks),
      ]);
    }
    const entries = this.#manual.entriesNamed(name);
    if (entries.length === 0) return this.#results(name);
    return entries.map(({ page, anchor, names, table }) => [
      this.#element('h1', {}, names.join(', ')),
      this.#table(page, table),
      this.#element(
        'p',
        {},
        this.#element(
          'a',
          { href: addressOf(`${page.subject}#${anchor}`) },
          `All ${page.title.toLowerCase()}`,
        ),
      ),
    ]);
  }

  #results(query: string): ComponentChildren {
    const hits = (this.#search ??= new ManualSearch(this.#manual)).find(query, HITS_MAX);
    return [
      this.#element('h1', {}, `Search for “${query.trim()}”`),
      this.#element(
        'p',
        { role: 'status' },
        hits.length === 0 ? 'Nothing in the manual has these words.' : 'The best matches are first.',
      ),
      hits.map(({ name, title, excerpt }) =>
        this.#element(
          'p',
          {},
          this.#element('a', { href: addressOf(name) }, title),
          this.#element('br', {}),
          this.#element('span', { class: 'soft' }, excerpt),
        ),
      ),
    ];
  }

  #tokens(page: Page, tokens: readonly Token[]): ComponentChildren {
    return (tokens as readonly MarkedToken[]).map((token) => this.#token(page, token));
  }

  #token(page: Page, token: MarkedToken): ComponentChildren {
    if (token.type === 'table') return this.#table(page, token);
    if (token.type === 'link') return this.#link(page, token);
    if (token.type === 'code') return this.#element('pre', { tabIndex: 0 }, token.text);
    if (token.type === 'codespan') return this.#element('code', {}, token.text);
    if (token.type === 'list')
      return this.#element(
        token.ordered ? 'ol' : 'ul',
        token.ordered ? { start: token.start } : {},
        this.#tokens(page, token.items),
      );
    if (token.type === 'image') return this.#picture(pictureIn(token.href) ?? '', token.text);
    if (token.type === 'html' && token.text.startsWith('<!--')) return null;
    if (token.type === 'br' || token.raw === '<br>') return this.#element('br', {});
    if (!('tokens' in token)) return 'text' in token ? token.text : null;
    const tag = TAGS[token.type];
    const children = this.#tokens(page, token.tokens);
    return tag === undefined ? children : this.#element(tag, {}, children);
  }

  /** A request for a picture needs the session, which the browser would not send. */
  #picture(name: string, alt: string): VNode {
    const show = async (image: HTMLImageElement): Promise<void> => {
      const address = this.#pictures.get(name) ?? URL.createObjectURL(await this.#loadPicture(name));
      this.#pictures.set(name, address);
      image.src = address;
    };
    const ref = (image: HTMLImageElement | null): void => {
      // Without the picture, the browser shows its description.
      if (image?.src === '') show(image).catch(() => undefined);
    };
    const image = this.#element('img', { key: name, alt, ref });
    return this.#element('span', { ...(name.endsWith('.svg') && { class: 'diagram', tabIndex: 0 }) }, image);
  }

  #table(page: Page, { header, rows }: Tokens.Table): VNode {
    const row = (cells: readonly Tokens.TableCell[], tag: string): VNode =>
      this.#element(
        'tr',
        {},
        cells.map(({ tokens }, n) =>
          this.#element(
            tokens.length === 0 ? 'td' : tag,
            { 'data-head': plainText(header[n]?.tokens ?? []) },
            this.#tokens(page, tokens),
          ),
        ),
      );
    return this.#element(
      'table',
      { tabIndex: 0 },
      this.#element('thead', {}, row(header, 'th')),
      this.#element(
        'tbody',
        {},
        rows.map((cells) => row(cells, 'td')),
      ),
    );
  }

  /** A link to the sources stays text, because the packages don't have them. */
  #link(page: Page, { href, tokens }: Tokens.Link): ComponentChildren {
    const text = this.#tokens(page, tokens);
    const [place, picture] = [this.#manual.target(page.path, href), pictureIn(href)];
    if (picture !== null) return this.#element('a', { href: addressOf(`pictures/${picture}`) }, text);
    if (place !== null) return this.#element('a', { href: addressOf(placeText(place)) }, text);
    return href.startsWith('https://')
      ? this.#element('a', { href, target: '_blank', rel: 'noreferrer' }, text)
      : text;
  }
}
