/** Finds the values at the JSON paths that columns take, as spans of the payload. So numbers stay exact. */
import { isUtf8 } from 'node:buffer';
import { scanJson, type StringDefect, type JsonScan, type JsonSpan } from './json-scan.ts';

export type JsonPart = JsonSpan & Readonly<{ defect: StringDefect | 'encoding' | null }>;

/** `parts`: one for each path; null if the payload has no such part. `root`: the whole value. */
export type JsonPathsResult =
  | Readonly<{ kind: 'json'; root: JsonSpan; parts: readonly (JsonPart | null)[] }>
  | Exclude<JsonScan, { kind: 'json' }>;

/** The members that the paths name, by key or index. */
type Members = Map<string | number, JsonSpan>;

/** `name`: a key or an index. `otherwise`: the names in `values[0][1]`, for payloads that have no such key. */
type Step = Readonly<{ name: string; otherwise: readonly string[] }>;

const [LIST, OBJECT, QUOTE, NULL] = Buffer.from('[{"n');

/** A negative index counts from the end. */
const indexIn = (name: string): number => (/^\s*[+-]?\d+$/.test(name) ? Number(name) : NaN);

function stepFor(name: string): Step {
  const [indexes = ''] = /(\[-?\d+\])+$/.exec(name) ?? [];
  if (indexes === '') return { name, otherwise: [] };
  const key = name.slice(0, -indexes.length);
  return { name, otherwise: [...(key === '' ? [] : [key]), ...indexes.slice(1, -1).split('][')] };
}

export class JsonPaths {
  /** Equal for equal paths. */
  readonly id: string;
  readonly #paths: readonly (readonly Step[])[];
  readonly #keys: ReadonlySet<string>;
  readonly #indexes: ReadonlySet<number>;
  /** The length of the longest key in bytes, if all its characters are escaped. */
  readonly #keyMax: number;

  constructor(paths: readonly (readonly string[])[]) {
    this.id = JSON.stringify(paths);
    this.#paths = paths.map((path) => path.map(stepFor));
    const names = this.#paths.flat().flatMap(({ name, otherwise }) => [name, ...otherwise]);
    this.#keys = new Set(names);
    this.#indexes = new Set(names.map(indexIn).filter(Number.isInteger));
    this.#keyMax = 6 * Math.max(0, ...names.map(({ length }) => length)) + 2;
  }

  async findIn(bytes: Buffer): Promise<JsonPathsResult> {
    const { scan, members } = await this.#read(bytes, 0);
    if (scan.kind !== 'json') return scan;
    const root = { start: scan.start, end: scan.end };
    const known = new Map([[root.start, members]]);
    const memberOf = async (value: JsonSpan | null, name: string): Promise<JsonSpan | null> => {
      if (value === null) return null;
      const first = bytes[value.start];
      // The parts of an explicit null are null too.
      if (first !== LIST && first !== OBJECT) return first === NULL && value !== root ? value : null;
      const its =
        known.get(value.start) ??
        (await this.#read(bytes.subarray(value.start, value.end), value.start)).members;
      known.set(value.start, its);
      return its.get(first === LIST ? indexIn(name) : name) ?? null;
    };
    const isClean = scan.defect === null && isUtf8(bytes);
    const parts: (JsonPart | null)[] = [];
    for (const path of this.#paths) {
      let value: JsonSpan | null = root;
      for (const { name, otherwise } of path) {
        const member: JsonSpan | null = await memberOf(value, name);
        if (member !== null || otherwise.length === 0) value = member;
        else for (const one of otherwise) value = await memberOf(value, one);
      }
      if (value === null) parts.push(null);
      else {
        const { start, end } = value;
        parts.push({ start, end, defect: isClean ? null : await defectIn(bytes.subarray(start, end)) });
      }
    }
    return { kind: 'json', root, parts };
  }

  /** `offset`: where `bytes` start in the payload. `length`: the number of members, if it is known. */
  async #read(
    bytes: Buffer,
    offset: number,
    length = 0,
  ): Promise<Readonly<{ scan: JsonScan; members: Members }>> {
    const members: Members = new Map();
    let count = 0;
    const scan = await scanJson(bytes, (key, { start, end }) => {
      const keep = (name: string | number): unknown =>
        members.set(name, { start: offset + start, end: offset + end });
      if (key !== null) {
        const name = key.end - key.start > this.#keyMax ? null : stringIn(bytes, key);
        if (name !== null && this.#keys.has(name)) keep(name);
        return;
      }
      if (this.#indexes.has(count)) keep(count);
      if (this.#indexes.has(count - length)) keep(count - length);
      count += 1;
    });
    const countsFromEnd = count > length && [...this.#indexes].some((index) => index < 0);
    return countsFromEnd ? this.#read(bytes, offset, count) : { scan, members };
  }
}

/** Returns the text of a string that the scan has accepted. */
function stringIn(bytes: Buffer, { start, end }: JsonSpan): string {
  const text = bytes.toString('utf8', start + 1, end - 1);
  if (!text.includes('\\')) return text;
  return JSON.parse(`"${text.replaceAll(/[\u0000-\u001f]/g, '\ufffd')}"`) as string;
}

async function defectIn(value: Buffer): Promise<JsonPart['defect']> {
  if (!isUtf8(value)) return 'encoding';
  const scan = await scanJson(value);
  return scan.kind === 'json' ? scan.defect : null;
}

/** For display: what kind of value starts with this byte. */
export const kindOfValue = (first: number | undefined): string =>
  first === OBJECT
    ? 'an object'
    : first === LIST
      ? 'a list'
      : first === QUOTE
        ? 'a string'
        : 'a single value';
