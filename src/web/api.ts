/** Calls the servers' API for the pages. Types come from the server's own table of endpoints. */
import type { ApiRequestBody } from '../admin/index.ts';
import type { Endpoints } from '../server/index.ts';
import type { ResponseTo } from './responses.ts';
import { sessionToken } from './session.ts';
import { serverAddress } from './state.ts';
import { withInstanceHint } from './instance-hint.ts';

type PathOf<M extends string> = {
  [K in keyof Endpoints]: K extends `${M} ${infer P}` ? P : never;
}[keyof Endpoints];

type Query = Readonly<Record<string, string | number | null | undefined>>;

/**
 * A timeout is needed because a frozen server keeps connections open. A server may wait up to ten seconds for the
 * other one.
 */
const REQUEST_TIMEOUT_MS = 12_000;

/** A command was refused, or the server could not answer. */
export class ApiError extends Error {
  readonly code: string;
  readonly status: number;

  constructor(code: string, why: string, status: number) {
    super(why);
    this.code = code;
    this.status = status;
  }
}

/** No server answered. A command may still have been carried out. */
export class NoResponseError extends Error {}

export const get = <P extends PathOf<'GET'>>(path: P, query: Query = {}): Promise<ResponseTo<`GET ${P}`>> =>
  request('GET', path, query, null) as Promise<ResponseTo<`GET ${P}`>>; // As the server's own type says.

export const post = <P extends PathOf<'POST'>>(
  path: P,
  body: ApiRequestBody<Endpoints[`POST ${P}`]['requestSchema']>,
  query: Query = {},
): Promise<ResponseTo<`POST ${P}`>> => request('POST', path, query, body) as Promise<ResponseTo<`POST ${P}`>>; // As above.

async function request(method: string, path: string, query: Query, body: unknown): Promise<unknown> {
  const response = await apiFetch(serverAddress.value, path + queryText(query), {
    method,
    // A command may take minutes.
    ...(method === 'GET' ? { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) } : {}),
    ...(body === null ? {} : { body: JSON.stringify(body) }),
  });
  // The server can fail in the middle of its answer.
  const text = await response.text().catch(throwNoResponse);
  if (!response.headers.get('content-type')?.startsWith('application/json')) return text;
  return JSON.parse(text) as unknown;
}

/** `at`: a server's address. Rejects with `ApiError` if it refuses, and with `NoResponseError` if it does not answer. */
export async function apiFetch(
  at: string,
  path: string,
  options: RequestInit,
  token = sessionToken.value,
): Promise<Response> {
  const headers = {
    ...(token === null ? {} : { authorization: `Bearer ${token}` }),
    ...(options.body === undefined ? {} : { 'content-type': 'application/json' }),
  };
  // The servers ignore cookies, but a proxy in front of them may need its own.
  const response = await fetch(at + path, { ...options, headers, cache: 'no-store' }).catch(throwNoResponse);
  if (response.ok) return response;
  const { status } = response;
  const { code = '', why } = Object(await response.json().catch(() => null)) as Record<string, unknown>;
  if (typeof why === 'string') throw new ApiError(String(code), withInstanceHint(why), status);
  // The answer is a proxy's own. With 5xx, it has lost the server or has stopped waiting for it.
  if (status >= 500) throwNoResponse(`HTTP ${status}`);
  throw new ApiError('', `a proxy in front of the server refused the request (HTTP ${status})`, status);
}

function throwNoResponse(error: unknown): never {
  throw new NoResponseError(String(error));
}

function queryText(query: Query): string {
  const params = new URLSearchParams();
  for (const [name, value] of Object.entries(query))
    if (value !== null && value !== undefined && value !== '') params.set(name, String(value));
  return params.size === 0 ? '' : `?${params.toString()}`;
}
