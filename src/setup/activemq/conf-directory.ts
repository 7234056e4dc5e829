/** Finds the files that a configuration refers to, and the values of its `${…}`. */
import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { errorText } from '../../base/index.ts';
import { ALGORITHMS_TEXT, DEFAULT_ENCRYPTOR, jasyptText, type Encryptor } from './jasypt.ts';
import { javaText, parseProperties, readBytes, type Property } from './java-files.ts';
import type { Outcome, SourceLocation, Report } from './report.ts';

/** Limits placeholders that refer to each other. */
const ROUNDS_MAX = 10;
const LENGTH_MAX = 65_536;

export class ConfDirectory {
  readonly report: Report;
  /** For values of the form ENC(…). */
  encryptor: Encryptor;
  readonly #path: string;
  readonly #environment: NodeJS.ProcessEnv;
  readonly #fromFiles = new Map<string, string>();
  /** What ActiveMQ's start script passes to Java with -D. */
  readonly #system: ReadonlyMap<string, string>;

  constructor(path: string, environment: NodeJS.ProcessEnv, report: Report) {
    this.report = report;
    this.encryptor = { ...DEFAULT_ENCRYPTOR, password: environment['ACTIVEMQ_ENCRYPTION_PASSWORD'] ?? '' };
    this.#path = path;
    this.#environment = environment;
    const flags = `${environment['ACTIVEMQ_OPTS'] ?? ''} ${environment['ACTIVEMQ_SSL_OPTS'] ?? ''}`;
    this.#system = new Map([
      ['activemq.conf', path],
      ['activemq.base', dirname(path)],
      ['activemq.home', dirname(path)],
      ['activemq.data', join(dirname(path), 'data')],
      ...[...flags.matchAll(/(?<=^|\s)-D([^=\s]+)=(?:"([^"]*)"|(\S*))/g)].map(
        ([, name = '', quoted, plain = '']) => [name, quoted ?? plain] as const,
      ),
    ]);
  }

  /** Returns a property of Java, or a variable of the environment. */
  variable(name: string): string | undefined {
    return this.#system.get(name) ?? this.#environment[name];
  }

  /** `overrides`: these values win against those from files. Spring calls that the mode OVERRIDE. */
  define(properties: ReadonlyMap<string, Property>, overrides: boolean): void {
    for (const [name, { value }] of properties)
      this.#fromFiles.set(name, (overrides ? this.variable(name) : undefined) ?? value);
  }

  /** Replaces each `${name}` and `${name:default}`. Those without a value stay, and are reported. */
  expand(text: string, place: SourceLocation): string {
    let expanded = text;
    for (let round = 0; round < ROUNDS_MAX && expanded.length < LENGTH_MAX; round += 1)
      expanded = expanded.replace(
        /\$\{([^${}:]+)(?::([^{}]*))?\}/g,
        (whole, name: string, otherwise: string | undefined) =>
          this.#valueOf(name, place) ?? otherwise ?? whole,
      );
    for (const [, name = ''] of expanded.matchAll(/\$\{([^${}:]+)\}/g))
      if (!this.#fromFiles.get(name)?.startsWith('ENC('))
        this.report.add(
          'unknown',
          place,
          `\${${name}} has no value. Import again with ACTIVEMQ_OPTS=-D${name}=…`,
        );
    return expanded;
  }

  /** Returns null if a placeholder has no value. */
  resolved(text: string, place: SourceLocation): string | null {
    const expanded = this.expand(text, place);
    return /\$\{[^}]+\}/.test(expanded) ? null : expanded;
  }

  /** Returns other values unchanged, and undefined if an encrypted one can't be read. */
  decrypted(
    value: string,
    name: string,
    place: SourceLocation,
    encryptor = this.encryptor,
  ): string | undefined {
    const encoded = /^\s*ENC\((.*)\)\s*$/.exec(value)?.[1];
    if (encoded === undefined) return value;
    const plain = jasyptText(Buffer.from(encoded, 'base64'), encryptor);
    if (plain === undefined)
      this.report.add(
        'unknown',
        place,
        `the value of ${name} is encrypted. Import again with its password in ACTIVEMQ_ENCRYPTION_PASSWORD, or with plain values if the algorithm is not ${ALGORITHMS_TEXT}`,
      );
    return plain;
  }

  /** A login module has its own encryptor, which takes only the password from elsewhere. */
  moduleEncryptor(algorithm = DEFAULT_ENCRYPTOR.algorithm): Encryptor {
    return { ...DEFAULT_ENCRYPTOR, password: this.encryptor.password, algorithm };
  }

  /** Returns the path of a Spring resource. A copied directory has its files elsewhere, so they are also found by name. */
  find(resource: string, from = this.#path): string {
    const path = resource.trim().replace(/^(?:file:(?:\/\/(?=\/))?|classpath\*?:\/?)/, '');
    const named = resolve(from, path);
    const beside = join(this.#path, path.split(/[\\/]/).findLast((part) => part !== '') ?? '');
    return [named, resolve(dirname(this.#path), path), beside].find((one) => existsSync(one)) ?? named;
  }

  /** Returns a file's name for the report. */
  shown(file: string): string {
    const name = relative(this.#path, file);
    return name.startsWith('..') ? file : name;
  }

  /** If the file can't be read or parsed, reports that with its `effect`, and returns null. */
  async read<T>(
    file: string,
    { place, outcome, effect }: Readonly<{ place: SourceLocation; outcome: Outcome; effect: string }>,
    parse: (name: string, text: string) => T,
  ): Promise<T | null> {
    try {
      return parse(this.shown(file), javaText(await readBytes(file)));
    } catch (error) {
      this.report.add(
        outcome,
        place,
        `${this.shown(file)} can't be read (${errorText(error)}), so ${effect}. Correct that, and import again`,
      );
      return null;
    }
  }

  properties(file: string, place: SourceLocation, outcome: Outcome): Promise<Map<string, Property> | null> {
    return this.read(file, { place, outcome, effect: 'its entries are missing' }, parseProperties);
  }

  #valueOf(name: string, place: SourceLocation): string | undefined {
    const value = this.#fromFiles.get(name) ?? this.variable(name);
    return value === undefined ? undefined : this.decrypted(value, `\${${name}}`, place);
  }
}
