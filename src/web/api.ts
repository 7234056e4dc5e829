/** Calls the servers' API for the pages. Types come from the server's own table of endpoints. */
import type { Body } from '../admin/index.ts';
import type { Orders } from '../server/index.ts';
import type { AnswerTo } from './answers.ts';
import { sessionToken } from './session.ts';
import { place } from './state.ts';
import { hinted } from './hinted.ts';

type PathOf<M extends string> = {
  [K in keyof Orders]: K extends `${M} ${infer P}` ? P : never;
}[keyof Orders];

/** `on`: the server to ask; by default, the one that the page talks to. */
export type On = 'primary' | 'secondary' | 'active';
type Query = Readonly<Record<string, string | number | null | undefined>>;

/**
 * A timeout is needed because a frozen server keeps connections open. A server may wait up to ten seconds for the
 * other one.
 */
const ANSWER_MS_MAX = 12_000;

/** A command was refused, or the server could not answer. */
export class Refused extends Error {
  readonly code: string;
  readonly status: number;

  constructor(code: string, why: string, status: number) {
    super(why);
    this.code = code;
    this.status = status;
  }
}

/** No server answered. A command may still have been carried out. */
export class Silent extends Error {}

export const get = <P extends PathOf<'GET'>>(path: P, query: Query = {}): Promise<AnswerTo<`GET ${P}`>> =>
  asked('GET', path, query, null) as Promise<AnswerTo<`GET ${P}`>>; // As the server's own type says.

export const post = <P extends PathOf<'POST'>>(
  path: P,
  body: Body<Orders[`POST ${P}`]['takes']>,
  query: Query = {},
): Promise<AnswerTo<`POST ${P}`>> => asked('POST', path, query, body) as Promise<AnswerTo<`POST ${P}`>>; // As above.

async function asked(method: string, path: string, query: Query, body: unknown): Promise<unknown> {
  const response = await send(place.value, path + queryText(query), {
    method,
    // A command may take minutes.
    ...(method === 'GET' ? { signal: AbortSignal.timeout(ANSWER_MS_MAX) } : {}),
    ...(body === null ? {} : { body: JSON.stringify(body) }),
  });
  // The server can fail in the middle of its answer.
  const text = await response.text().catch(silent);
  if (!response.headers.get('content-type')?.startsWith('application/json')) return text;
  return JSON.parse(text) as unknown;
}

/** Rejects with `Refused` for answers of 4xx and 5xx, and with `Silent` if there is none. */
export async function send(at: string, path: string, options: RequestInit): Promise<Response> {
  const headers = {
    ...(sessionToken.value === null ? {} : { authorization: `Bearer ${sessionToken.value}` }),
    ...(options.body === undefined ? {} : { 'content-type': 'application/json' }),
  };
  // Without `omit`, browsers would show their own password dialog, and add the password to every request.
  const response = await fetch(at + path, {
    ...options,
    headers,
    credentials: 'omit',
    cache: 'no-store',
  }).catch(silent);
  if (response.ok) return response;
  const { code, why } = (await response
    .json()
    .catch(() => ({ code: '', why: `HTTP ${response.status}` }))) as {
    code: string;
    why: string;
  };
  throw new Refused(code, hinted(why), response.status);
}

function silent(error: unknown): never {
  throw new Silent(String(error));
}

function queryText(query: Query): string {
  const words = new URLSearchParams();
  for (const [name, value] of Object.entries(query))
    if (value !== null && value !== undefined && value !== '') words.set(name, String(value));
  return words.size === 0 ? '' : `?${words.toString()}`;
}
