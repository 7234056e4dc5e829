/** Reads the text files of a Java program. Source: java.util.Properties.load, javax.security.auth.login.Configuration. */
import { readFile, stat } from 'node:fs/promises';
import { decodeText, errorCode, errorText, isUtf8, encodingOf, whyUnreadable } from '../../base/index.ts';
import { LARGE_FILE_BYTES_MAX } from '../../profile/index.ts';

/** Rejects with the reason, as a clause. */
export async function readBytes(file: string): Promise<Buffer> {
  try {
    const why = whyUnreadable(await stat(file), LARGE_FILE_BYTES_MAX);
    if (why !== null) throw new Error(why);
    return await readFile(file);
  } catch (error) {
    const why = { ENOENT: 'there is no such file', EACCES: 'this user may not read it' }[
      errorCode(error) ?? ''
    ];
    throw new Error(why ?? errorText(error), { cause: error });
  }
}

/** Bytes that are neither UTF-8 nor UTF-16 are Latin-1, unless an XML declaration names their encoding. */
export function javaText(bytes: Buffer): string {
  const declared = /^<\?xml[^>]*encoding\s*=\s*["']([\w-]+)/.exec(bytes.toString('latin1', 0, 200))?.[1];
  if (declared !== undefined && !/^utf/i.test(declared)) return new TextDecoder(declared).decode(bytes);
  return encodingOf(bytes) !== 'utf-8' || isUtf8(bytes) ? decodeText(bytes) : bytes.toString('latin1');
}

export type Property = Readonly<{ value: string; where: string; isAscii: boolean }>;

const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' };

const unescaped = (text: string): string =>
  text.replace(/\\(?:u([\da-fA-F]{4})|(.?))/gs, (_, code: string | undefined, character: string) =>
    code === undefined ? (ESCAPES[character] ?? character) : String.fromCharCode(Number.parseInt(code, 16)),
  );

/** `file`: the name to show in places. The last line with a key counts. */
export function parseProperties(file: string, text: string): Map<string, Property> {
  const properties = new Map<string, Property>();
  const lines = text.split(/\r\n|\r|\n/).map((line) => line.replace(/^[ \t\f]+/, ''));
  for (let at = 0; at < lines.length; at += 1) {
    const where = `${file}:${at + 1}`;
    let line = lines[at] ?? '';
    if (/^(?:[#!]|$)/.test(line)) continue;
    while (/(?<!\\)(?:\\\\)*\\$/.test(line)) line = line.slice(0, -1) + (lines[(at += 1)] ?? '');
    const [, key = '', value = ''] = /^((?:\\.|[^\\=: \t\f])*)[ \t\f]*[=:]?[ \t\f]*(.*)$/s.exec(line) ?? [];
    properties.set(unescaped(key), { value: unescaped(value), where, isAscii: /^\p{ASCII}*$/u.test(line) });
  }
  return properties;
}

export type LoginModule = Readonly<{
  /** The whole name of its class. */
  name: string;
  flag: string;
  options: ReadonlyMap<string, string>;
  where: string;
}>;

const TOKEN = /\/\*.*?\*\/|\/\/[^\n]*|"((?:\\.|[^\\"\n])*)"|([{};=]|(?:\$\{[^}]*\}|[^\s{};="])+)/gs;

/** Returns the modules of each entry of a login.config. Throws with a clause if it has an error. */
export function parseLoginConfig(file: string, text: string): Map<string, LoginModule[]> {
  const tokens = [...text.matchAll(TOKEN)].flatMap(({ 1: quoted, 2: word, index }) =>
    quoted === undefined && word === undefined
      ? []
      : [{ word, text: word ?? unescaped(quoted ?? ''), index }],
  );
  let at = 0;
  const line = (): number => text.slice(0, tokens[at]?.index).split('\n').length;
  const skip = (sign: string): boolean => tokens[at]?.word === sign && (at += 1) > 0;
  const take = (before?: string): string => {
    const token = before === undefined || skip(before) ? tokens[at] : undefined;
    if (token === undefined || /^[{};=]$/.test(token.word ?? ''))
      throw new Error(`line ${line()} has an error`);
    at += 1;
    return token.text;
  };
  const entries = new Map<string, LoginModule[]>();
  while (at < tokens.length) {
    const modules: LoginModule[] = [];
    entries.set(take(), modules);
    if (!skip('{')) throw new Error(`line ${line()} has an error`);
    while (!skip('}')) {
      const [where, name, flag] = [`${file}:${line()}`, take(), take().toLowerCase()];
      const options = new Map<string, string>();
      while (!skip(';')) options.set(take(), take('='));
      modules.push({ name, flag, options, where });
    }
    skip(';');
  }
  return entries;
}
