/**
 * An element of the configuration, which remembers what the import has used of it. Everything else is left for
 * `accountForRest`, so no setting passes unreported.
 */
import { DOMParser, type Element as XmlElement } from '@xmldom/xmldom';
import { parseYesNo } from '../../base/index.ts';
import type { ConfDirectory } from './conf-directory.ts';
import type { Outcome, SourceLocation } from './report.ts';

/** `open`: the import has not used it. `used`: it has, but its attributes and children count separately. `closed`: one note covers it all. */
type ElementState = 'open' | 'used' | 'closed';

type Attribute = SourceLocation & Readonly<{ value: string }>;

export class Element {
  /** Without the prefix of its namespace. */
  readonly name: string;
  readonly where: string;
  readonly children: Element[];
  readonly #conf: ConfDirectory;
  readonly #attributes = new Map<string, Attribute>();
  readonly #read = new Set<string>();
  readonly #content: string;
  #state: ElementState = 'open';

  constructor(node: XmlElement, file: string, conf: ConfDirectory) {
    this.name = node.localName ?? node.nodeName;
    this.where = `${file}:${node.lineNumber ?? 1}`;
    this.children = [...node.children].map((child) => new Element(child, file, conf));
    this.#conf = conf;
    this.#content = this.children.length === 0 ? (node.textContent ?? '').trim() : '';
    for (const { name, value, lineNumber, namespaceURI } of node.attributes)
      if (!namespaceURI?.startsWith('http://www.w3.org/'))
        this.#attributes.set(name, { value, where: `${file}:${lineNumber ?? node.lineNumber ?? 1}` });
  }

  get state(): ElementState {
    return this.#state;
  }

  /** Returns the elements at the end of a path, and marks the path as used. `*` is any child, which stays open. */
  all(...[name, ...below]: string[]): Element[] {
    if (name === undefined) return [this];
    const found = this.children.filter((child) => name === '*' || child.name === name);
    if (name !== '*') for (const child of found) child.use();
    return found.flatMap((child) => child.all(...below));
  }

  descendants(): Element[] {
    return this.children.flatMap((child) => [child, ...child.descendants()]);
  }

  use(): this {
    if (this.#state === 'open') this.#state = 'used';
    return this;
  }

  /** Returns an attribute as it is written, without counting it as used. */
  peek(name: string): string | undefined {
    return this.#attributes.get(name)?.value;
  }

  /** Returns undefined if the attribute is absent, and null if it has a placeholder without a value. */
  text(name: string): string | null | undefined {
    const attribute = this.#take(name);
    return attribute && this.#conf.resolved(attribute.value, attribute);
  }

  /** The same, but a placeholder without a value stays in the text. */
  partialText(name: string): string | undefined {
    const attribute = this.#take(name);
    return attribute && this.#conf.expand(attribute.value, attribute);
  }

  /** Returns the text between its tags. */
  content(): string | null {
    return this.#conf.resolved(this.#content, this);
  }

  flag(name: string): boolean | undefined {
    return this.#parsed(name, 'true or false', parseYesNo);
  }

  /** Also reads a size such as `64 mb`, as bytes. */
  number(name: string): number | undefined {
    return this.#parsed(name, 'a number', (text) => {
      const [, digits, unit = ''] = /^(-?\d+)\s*([kmg]?)b?$/i.exec(text) ?? [];
      return digits === undefined
        ? null
        : Number(digits) * 1024 ** ['', 'k', 'm', 'g'].indexOf(unit.toLowerCase());
    });
  }

  /** The line of an attribute, or that of the element if it is absent. */
  at(name: string): SourceLocation {
    return this.#attributes.get(name) ?? this;
  }

  /** `attribute`: the one that the note is about. The text follows its name, which is marked if ActiveMQ's default applies. */
  note(outcome: Outcome, attribute: string, text: string): void {
    const isDefault = this.#take(attribute) === undefined;
    const subject = isDefault ? `${attribute} (ActiveMQ's default)` : attribute;
    this.#conf.report.add(outcome, this.at(attribute), `${subject}: ${text}`);
  }

  /** Adds a note about the element. */
  remark(outcome: Outcome, text: string): void {
    this.#conf.report.add(outcome, this.use(), `${this.name}: ${text}`);
  }

  /** Adds a note that also covers its attributes and everything in it. */
  close(outcome: Outcome, text: string): void {
    this.remark(outcome, text);
    this.#state = 'closed';
  }

  unreadAttributes(): string[] {
    return [...this.#attributes.keys()].filter((name) => !this.#read.has(name));
  }

  #take(name: string): Attribute | undefined {
    this.use().#read.add(name);
    return this.#attributes.get(name);
  }

  #parsed<T>(name: string, wanted: string, parse: (text: string) => T | null): T | undefined {
    const text = this.text(name);
    const value = typeof text === 'string' ? parse(text.trim()) : undefined;
    if (value === null) this.note('unknown', name, `it is not ${wanted}, so ActiveMQ's default applies`);
    return value ?? undefined;
  }
}

/** Returns the root. Throws with a clause that has the line, but no value from the file. */
export function parseXml(file: string, text: string, conf: ConfDirectory): Element {
  let issue: string | undefined;
  const onError = (
    _: string,
    message: string,
    context: Readonly<{ locator?: { lineNumber?: number } }>,
  ): never => {
    const entity = /^entity not found:(&[\w.-]+;)/.exec(message)?.[1];
    const what =
      entity === undefined
        ? `is not valid XML: ${/^[a-z ]*/i.exec(message)?.[0].trim().toLowerCase()}`
        : `uses the entity ${entity}, but entities are never fetched or expanded. Write its text there`;
    issue ??= `line ${Math.max(1, context.locator?.lineNumber ?? 1)} ${what}`;
    throw new Error(issue);
  };
  try {
    const root = new DOMParser({ onError }).parseFromString(text, 'text/xml').documentElement;
    if (root !== null) return new Element(root, file, conf);
  } catch (error) {
    if (issue === undefined) throw error;
  }
  throw new Error(issue ?? 'it has no element');
}
