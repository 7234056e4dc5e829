/** Sends requests to the admin API of a running server, with the secret of the profile or a token. */
import type { IncomingMessage } from 'node:http';
import { isOlderRelease, LAST_RELEASE } from '../base/index.ts';
import { parseEvents, type PairEvent } from '../core/events/index.ts';
import type { ServerStatus } from '../reports/index.ts';
import type { ChangeBatch } from './batch-header.ts';
import { AdminError, adminErrors, TooOldError } from './errors.ts';
import type { ApiResponseBody, ApiRequestBody, EndpointSchemas, ApiQuery } from './endpoint-schema.ts';
import { AdminTransport, readResponseText, type AdminAddress, type AdminRequest } from './transport.ts';

/** Timeout for quick requests. A frozen server must not keep an operator waiting. */
export const QUICK_MS_MAX = 2_000;
/**
 * Timeout for commands. A switchover drains clients and waits for the other server; the server has a shorter timeout
 * for each step.
 */
const COMMAND_MS_MAX = 120_000;

/** Timeout for long lists. A server goes through a million sessions in small steps. */
export const LIST_MS_MAX = 10_000;

/** Parsing a longer response would keep the clients of a server waiting. */
const PARSED_LENGTH_MAX = 128 * 1024;

/** The last release answers this if a command needs a newer format than its store has. */
const FORMAT_REFUSAL = 'LS_QUEUE_FORMAT';

/** Options of a request. */
type CallOptions = Readonly<{
  timeoutMs?: number;
  batch?: ChangeBatch | null;
  isRepeatable?: boolean;
}>;

type PathOf<O, M extends string> = { [K in keyof O]: K extends `${M} ${infer P}` ? P : never }[keyof O];

/** `O`: the server's table of endpoints. */
export class AdminClient<O extends EndpointSchemas = EndpointSchemas> {
  readonly address: string;
  readonly #transport: AdminTransport;
  readonly #target: AdminAddress;

  constructor(target: AdminAddress) {
    this.#transport = new AdminTransport(target);
    this.address = this.#transport.address;
    this.#target = target;
  }

  /** Returns a client for the same server, with its own connections. */
  copy(): AdminClient<O> {
    return new AdminClient(this.#target);
  }

  /** Lets the running requests fail, as after their timeout. */
  abort(): void {
    this.#transport.abort();
  }

  /**
   * Returns null if the server is not responding. Rejects with `AdminError` if it refuses the request, and with
   * `TooOldError` if its release is before the last. Of many queues, the status has only the worst: see `withAllQueues`.
   */
  status(timeoutMs = QUICK_MS_MAX): Promise<ServerStatus | null> {
    return this.#status('/status?queues=worst', timeoutMs);
  }

  /** The same, but returns the error for a server that is too old. */
  statusOrTooOld(): Promise<ServerStatus | TooOldError | null> {
    return this.status().catch((error: unknown) => {
      if (error instanceof TooOldError) return error;
      throw error;
    });
  }

  /** The server's host name, if the last request has failed to resolve it; otherwise null. */
  get unresolvedHost(): string | null {
    return this.#transport.unresolvedHost;
  }

  /** Asks again if this status leaves out queues. A busy server takes longer for that. */
  async withAllQueues(status: ServerStatus | null): Promise<ServerStatus | null> {
    return status?.moreQueues === undefined ? status : this.#status('/status', LIST_MS_MAX);
  }

  async #status(path: string, timeoutMs: number): Promise<ServerStatus | null> {
    try {
      // `openAdmin` has sent a ServerStatus.
      const status = (await this.#request({ method: 'GET', path, timeoutMs }, null)) as ServerStatus;
      if (isOlderRelease(status.version, LAST_RELEASE)) throw new TooOldError(status.server, status.version);
      return status;
    } catch (error) {
      if (error instanceof AdminError && error.code === 'LS_ADMIN_SILENT') return null;
      throw error;
    }
  }

  /**
   * Returns null if the server is not responding. Rejects with `AdminError` if it has no event log or can't read it.
   */
  async events(
    bytesMax = Infinity,
    timeoutMs = QUICK_MS_MAX,
    withCopies = false,
  ): Promise<PairEvent[] | null> {
    const path = `/events${queryText({ bytes: bytesMax === Infinity ? null : bytesMax, copies: withCopies ? 'yes' : null })}`;
    const result = await this.#transport
      .exchange({ method: 'GET', path, timeoutMs }, '')
      .catch((error: unknown) => {
        if (error instanceof AdminError) throw error;
        return null;
      });
    if (result === null) return null;
    if (result.status >= 400) this.#throwHttpError(result.status, parseJson(result.text));
    return parseEvents(result.text);
  }

  async get<P extends PathOf<O, 'GET'>>(
    path: P,
    query?: ApiQuery<O[`GET ${P}`]>,
    { timeoutMs = QUICK_MS_MAX }: CallOptions = {},
  ): Promise<ApiResponseBody<O[`GET ${P}`]['responseSchema']>> {
    const found = await this.#request({ method: 'GET', path: path + queryText(query), timeoutMs }, null);
    return found as ApiResponseBody<O[`GET ${P}`]['responseSchema']>; // The server's table of endpoints has the same type.
  }

  async post<P extends PathOf<O, 'POST'>>(
    path: P,
    body: ApiRequestBody<O[`POST ${P}`]['requestSchema']>,
    {
      timeoutMs = COMMAND_MS_MAX + (this.#target.endMs ?? 0),
      batch = null,
      isRepeatable = false,
      query,
    }: CallOptions & Readonly<{ query?: ApiQuery<O[`POST ${P}`]> }> = {},
  ): Promise<ApiResponseBody<O[`POST ${P}`]['responseSchema']>> {
    const found = await this.#request(
      { method: 'POST', path: path + queryText(query), timeoutMs, batch, isRepeatable },
      body,
    );
    return found as ApiResponseBody<O[`POST ${P}`]['responseSchema']>; // As above.
  }

  /** Forwards another caller's request unchanged. `isText`: the response is not JSON. Long JSON is returned as bytes. */
  async proxy(
    {
      method,
      path,
      query,
      isText,
    }: Readonly<{ method: string; path: string; isText: boolean; query: Readonly<Record<string, string>> }>,
    body: unknown,
  ): Promise<unknown> {
    const spec = {
      method,
      path: path + queryText(query),
      timeoutMs: method === 'GET' ? LIST_MS_MAX : COMMAND_MS_MAX,
    };
    if (!isText && method !== 'GET') return this.#request(spec, body);
    const { status, text } = await this.#transport
      .exchange(spec, '')
      .catch((error: unknown) => this.#transport.throwNoResponse(error, spec.timeoutMs));
    if (status >= 400) this.#throwHttpError(status, parseJson(text));
    return isText ? text : text.length > PARSED_LENGTH_MAX ? Buffer.from(text) : parseJson(text);
  }

  /**
   * Returns a copy of the store, which the caller must read to its end. Fails if the connection breaks off; see
   * src/rescue/backup-format.ts.
   */
  backup(): Promise<IncomingMessage> {
    return this.#download('POST', '/backup');
  }

  /** Returns the applied entries after this one, and then each new one. */
  journal(after: number): Promise<IncomingMessage> {
    return this.#download('GET', `/journal${queryText({ after })}`);
  }

  async #download(method: string, path: string): Promise<IncomingMessage> {
    const spec = { method, path, timeoutMs: COMMAND_MS_MAX, isLong: true };
    const response = await this.#transport
      .open(spec, '')
      .catch((error: unknown) => this.#transport.throwNoResponse(error, COMMAND_MS_MAX));
    if (response.statusCode === 200) return response;
    return this.#throwHttpError(response.statusCode ?? 0, parseJson(await readResponseText(response)));
  }

  async #request(spec: AdminRequest, body: unknown): Promise<unknown> {
    const { status, result } = await this.#fetch(spec, body);
    if (Reflect.get(Object(result), 'code') === FORMAT_REFUSAL)
      return {
        kind: 'refused',
        code: 'LS_ADMIN_OLD',
        why: adminErrors.LS_ADMIN_OLD(this.address),
      };
    return status < 400 ? result : this.#throwHttpError(status, result);
  }

  #throwHttpError(status: number, result: unknown): never {
    if (status === 404) throw new AdminError('LS_ADMIN_OLD', adminErrors.LS_ADMIN_OLD(this.address));
    const why =
      typeof result === 'object' && result !== null && 'why' in result
        ? String(result.why)
        : `HTTP ${status}`;
    const refusal = REFUSALS.find((code) => code === Reflect.get(Object(result) as object, 'code'));
    const code = status === 401 ? 'LS_ADMIN_TOKEN' : (refusal ?? 'LS_ADMIN_FAULT');
    throw new AdminError(code, `${this.address}: ${why}`);
  }

  async #fetch(spec: AdminRequest, body: unknown): Promise<{ status: number; result: unknown }> {
    try {
      const { status, text } = await this.#transport.exchange(spec, body === null ? '' : jsonOf(body));
      return { status, result: JSON.parse(text) as unknown };
    } catch (error) {
      return this.#transport.throwNoResponse(error, spec.timeoutMs);
    }
  }
}

/** A command shows these codes of a server as its own. */
const REFUSALS = [
  'LS_ADMIN_BODY',
  'LS_ADMIN_RESTART',
  'LS_ADMIN_PROFILE',
  'LS_ADMIN_PROGRAM',
  'LS_ADMIN_ROLE',
  'LS_ADMIN_GRANT',
  'LS_ADMIN_WAIT',
  'LS_ADMIN_NO_ROLE',
  'LS_ADMIN_DIRECTORY',
] as const;

/** Omits parameters that are null. */
function queryText(query: Readonly<Record<string, string | number | null | undefined>> = {}): string {
  const params = new URLSearchParams();
  for (const [name, value] of Object.entries(query))
    if (value !== null && value !== undefined) params.set(name, String(value));
  return params.size === 0 ? '' : `?${params.toString()}`;
}

/** Encodes bytes as base64. */
const jsonOf = (body: unknown): string =>
  JSON.stringify(body, function (this: Readonly<Record<string, unknown>>, name, value: unknown) {
    // `value` is no longer a Buffer here, because JSON.stringify has already converted it.
    const own = this[name];
    return own instanceof Uint8Array ? Buffer.from(own).toString('base64') : value;
  });

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return null;
  }
}
