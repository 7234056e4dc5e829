/**
 * The login of an HTTP forward: the headers that it takes from its files, and the secrets in them and in its address.
 */
import { unescape } from 'node:querystring';
import { errorText, decodeText, whyUnreadable } from '../../../base/index.ts';
import { secretRedactor } from '../core/index.ts';
import type { ForwardTarget } from '../ports.ts';
import { readPasswordFile as passwordIn } from '../../../io/credentials/index.ts';
import { readFile, stat } from '../../../io/side-process/index.ts';

export type HttpLogin = Readonly<{
  headers: Readonly<Record<string, string>>;
  /** Returns the start of a text from the service, without the secrets. */
  redact: (text: string) => string;
  warnings: readonly string[];
}>;

/** Services accept far less. */
const HEADERS_MAX = 64 * 1024;

/** Rejects with an error that names the file, but not its content. */
export async function httpLoginFor({ forward, address }: ForwardTarget): Promise<HttpLogin> {
  const { user, passwordFile: file, http } = forward;
  const password = file === '' ? '' : await passwordIn(file);
  // A password without a user is a token.
  const authorization =
    user === '' ? `Bearer ${password}` : `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
  const own = await headersIn(http.headersFile);
  const isUsed = !Object.hasOwn(own, 'authorization');
  if (isUsed && (/[^\t\x20-\x7e\x80-\xff]/.test(authorization) || authorization.length > HEADERS_MAX))
    throw new Error(
      `${file} can't be sent as a token: it is too long, or has a character that no header may have`,
    );
  const headers = { ...(file === '' ? {} : { authorization }), ...own };
  const warnings: string[] = [];
  if (isUsed && user !== '' && file === '')
    warnings.push('`user` is not sent, because there is no password. Set `passwordFile`');
  if (isUsed && user === '' && /^bearer\s/i.test(password))
    warnings.push(`${file} starts with "Bearer", so the service gets this word twice. Keep only the token`);
  const { pathname, search } = new URL(address);
  const secrets = [
    ...[
      pathname,
      ...pathname.split('/'),
      search,
      ...search.split(/[?&;]/).map((one) => one.replace(/^.*?=/, '')),
    ].flatMap((part) => [part, unescape(part)]),
    ...Object.values(headers).flatMap((value) => [value, ...value.split(/[\s;,=]+/).slice(1)]),
    password,
  ];
  return { headers, redact: secretRedactor([...new Set(secrets)]), warnings };
}

export async function headersIn(file: string): Promise<Record<string, string>> {
  if (file === '') return {};
  let text: string;
  try {
    const why = whyUnreadable(await stat(file), HEADERS_MAX);
    if (why !== null) throw new Error(why);
    text = decodeText(await readFile(file));
  } catch (error) {
    throw new Error(`${file} can't be read: ${errorText(error)}`, { cause: error });
  }
  const headers: Record<string, string> = {};
  for (const [n, line] of text.split(/\r?\n/).entries()) {
    if (line.trim() === '') continue;
    const [, name, value] = /^([\w!#$%&'*+.^`|~-]+):([\t\x20-\x7e]*)$/.exec(line) ?? [];
    if (name === undefined || value === undefined)
      throw new Error(`line ${n + 1} of ${file} is not a header of the form Name: value`);
    headers[name.toLowerCase()] = value.trim();
  }
  return headers;
}
