/** Finds pages, error codes and keys in the manual by their names, and follows its links. */
import { entriesOf, parsePage, subjectOf, type Entry, type Page } from './page.ts';

/** `anchor`: a heading; empty for the whole page. */
export type Place = Readonly<{ subject: string; anchor: string }>;

export const placeText = ({ subject, anchor }: Place): string =>
  anchor === '' ? subject : `${subject}#${anchor}`;

/** The pages whose rows can be looked up by name. */
const TABLES = ['reference/errors', 'reference/options'];
const CONTENTS = ['manual', 'contents', 'index', 'docs'];

type File = Readonly<{ path: string; markdown: string }>;

export class Manual {
  readonly #files: ReadonlyMap<string, File>;
  readonly #parsed = new Map<string, Page>();

  /** `files`: the Markdown of each page, by its path in the project. */
  constructor(files: Readonly<Record<string, string>>) {
    this.#files = new Map(
      Object.entries(files).map(([path, markdown]) => [subjectOf(path), { path, markdown }]),
    );
  }

  get subjects(): string[] {
    return [...this.#files.keys()];
  }

  /** `subject`: of a place that this manual has returned. */
  page(subject: string): Page {
    const file = this.#files.get(subject);
    if (file === undefined) throw new Error(`the manual has no page ${subject}`);
    const page = this.#parsed.get(subject) ?? parsePage(file.path, file.markdown);
    this.#parsed.set(subject, page);
    return page;
  }

  /** Returns the pages with this name, the best first. Takes `status`, `operate/status#open-problems` and paths. */
  placesNamed(typed: string): Place[] {
    const [path = '', anchor = ''] = typed.trim().toLowerCase().replaceAll(/\s+/g, '-').split('#');
    const name = CONTENTS.includes(path) ? 'readme' : subjectOf(path);
    const places = [
      name,
      ...[...this.#files.keys()].filter((subject) => subject.endsWith(`/${name}`)),
    ].flatMap((subject) => this.#placeOf(subject, anchor) ?? []);
    return places.filter(({ subject }, n) => places.findIndex((one) => one.subject === subject) === n);
  }

  /** Takes an error code, also in brackets, or a key, also with a name in the place of `<name>` or with a value. */
  entriesNamed(typed: string): Entry[] {
    const parts = typed
      .trim()
      .toLowerCase()
      .replace(/^\[|\]$|[=:].*$/g, '')
      .split('.');
    const isMeant = (name: string): boolean => {
      const wanted = name.toLowerCase().split('.');
      return (
        wanted.length === parts.length && wanted.every((part, n) => part === '<name>' || part === parts[n])
      );
    };
    return this.entries().filter(({ names }) => names.some(isMeant));
  }

  entries(): Entry[] {
    return TABLES.filter((subject) => this.#files.has(subject)).flatMap((subject) =>
      entriesOf(this.page(subject)),
    );
  }

  /** `from`: the path of the page that has the link. Returns null if the link leaves the manual. */
  target(from: string, href: string): Place | null {
    const url = new URL(href, `file:///${from}`);
    return url.protocol === 'file:' && url.pathname.endsWith('.md') && url.pathname !== '/README.md'
      ? this.#placeOf(subjectOf(url.pathname.slice(1)), url.hash.slice(1))
      : null;
  }

  #placeOf(subject: string, anchor: string): Place | null {
    return this.#files.has(subject) ? { subject, anchor } : null;
  }
}
