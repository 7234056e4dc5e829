/** Sends requests to the admin API of a running server, with the secret of the profile or a token. */
import type { IncomingMessage } from 'node:http';
import { eventsIn, type PairEvent } from '../core/events/index.ts';
import type { Batch } from './batch.ts';
import { AdminFault, adminFaults } from './faults.ts';
import type { OperatorChange } from './operators.ts';
import type { Answer, Body, OrderShapes, Query } from './order.ts';
import type { ServerStatus } from './status.ts';
import { AdminTransport, textOf, type AdminAddress, type AdminRequest } from './transport.ts';

/** Timeout for quick requests. A frozen server must not keep an operator waiting. */
export const QUICK_MS_MAX = 2_000;
/**
 * Timeout for commands. A switchover drains clients and waits for the other server; the server has a shorter timeout
 * for each step.
 */
const ORDER_MS_MAX = 120_000;

/** Timeout for long lists. A server goes through a million sessions in small steps. */
export const LIST_MS_MAX = 10_000;

/** Options of a request. */
type Way = Readonly<{
  timeoutMs?: number;
  batch?: Batch | null;
  /** What to do if the server is too old for this request. */
  ifOld?: string;
}>;

type PathOf<O, M extends string> = { [K in keyof O]: K extends `${M} ${infer P}` ? P : never }[keyof O];

/** `O`: the server's table of endpoints. */
export class AdminClient<O extends OrderShapes = OrderShapes> {
  readonly address: string;
  readonly #transport: AdminTransport;
  readonly #endMs: number;

  constructor(target: AdminAddress) {
    this.#transport = new AdminTransport(target);
    this.address = this.#transport.address;
    this.#endMs = target.endMs ?? 0;
  }

  /** Returns null if the server is not responding. Rejects with `AdminFault` if it refuses the request. */
  async status(timeoutMs = QUICK_MS_MAX): Promise<ServerStatus | null> {
    try {
      // `openAdmin` has sent a ServerStatus.
      return (await this.#ask({ method: 'GET', path: '/status', timeoutMs }, null)) as ServerStatus;
    } catch (error) {
      if (error instanceof AdminFault && error.code === 'LS_ADMIN_SILENT') return null;
      throw error;
    }
  }

  /**
   * Returns null if the server is not responding. Rejects with `AdminFault` if it has no event log or can't read it.
   */
  async events(bytesMax = Infinity, timeoutMs = QUICK_MS_MAX): Promise<PairEvent[] | null> {
    const path = bytesMax === Infinity ? '/events' : `/events?bytes=${bytesMax}`;
    const answer = await this.#transport
      .exchange({ method: 'GET', path, timeoutMs }, '')
      .catch((error: unknown) => {
        if (error instanceof AdminFault) throw error;
        return null;
      });
    if (answer === null) return null;
    if (answer.status >= 400) this.#refuse(answer.status, parsed(answer.text));
    return eventsIn(answer.text);
  }

  /** Rejects with `AdminFault` LS_ADMIN_OLD if the server is too old. */
  async get<P extends PathOf<O, 'GET'>>(
    path: P,
    query?: Query<O[`GET ${P}`]>,
    { timeoutMs = QUICK_MS_MAX }: Way = {},
  ): Promise<Answer<O[`GET ${P}`]['answers']>> {
    const found = await this.#ask({ method: 'GET', path: path + queryText(query), timeoutMs }, null);
    return found as Answer<O[`GET ${P}`]['answers']>; // The server's table of endpoints has the same type.
  }

  async post<P extends PathOf<O, 'POST'>>(
    path: P,
    body: Body<O[`POST ${P}`]['takes']>,
    { timeoutMs = ORDER_MS_MAX + this.#endMs, batch = null, ifOld }: Way = {},
  ): Promise<Answer<O[`POST ${P}`]['answers']>> {
    const found = await this.#ask({ method: 'POST', path, timeoutMs, batch }, body, ifOld);
    return found as Answer<O[`POST ${P}`]['answers']>; // As above.
  }

  /** Forwards another caller's request unchanged. `isText`: the response is not JSON. */
  async pass(
    {
      method,
      path,
      query,
      isText,
    }: Readonly<{ method: string; path: string; isText: boolean; query: Readonly<Record<string, string>> }>,
    body: unknown,
  ): Promise<unknown> {
    const ask = {
      method,
      path: path + queryText(query),
      timeoutMs: method === 'GET' ? LIST_MS_MAX : ORDER_MS_MAX,
      // These can contain a password.
      needsTls: method === 'POST' && ['/access', '/operators'].includes(path),
    };
    if (!isText) return this.#ask(ask, body);
    const { status, text } = await this.#transport
      .exchange(ask, '')
      .catch((error: unknown) => this.#transport.throwNoResponse(error, ask.timeoutMs));
    return status < 400 ? text : this.#refuse(status, parsed(text));
  }

  /** Always uses TLS. */
  async changeOperators(change: OperatorChange): Promise<Answer<O['POST /operators']['answers']>> {
    const ask = { method: 'POST', path: '/operators', timeoutMs: ORDER_MS_MAX, needsTls: true };
    return (await this.#ask(ask, change)) as Answer<O['POST /operators']['answers']>; // As above.
  }

  /**
   * Returns a copy of the store, which the caller must read to its end. Fails if the connection breaks off; see
   * src/rescue/archive.ts.
   */
  async backup(): Promise<IncomingMessage> {
    const asked = { method: 'POST', path: '/backup', timeoutMs: ORDER_MS_MAX, isLong: true };
    const response = await this.#transport
      .open(asked, '')
      .catch((error: unknown) => this.#transport.throwNoResponse(error, ORDER_MS_MAX));
    if (response.statusCode === 200) return response;
    return this.#refuse(response.statusCode ?? 0, parsed(await textOf(response)));
  }

  async #ask(ask: AdminRequest, body: unknown, ifOld?: string): Promise<unknown> {
    const { status, answer } = await this.#fetch(ask, body);
    return status < 400 ? answer : this.#refuse(status, answer, ifOld);
  }

  #refuse(status: number, answer: unknown, ifOld = 'upgrade that server'): never {
    if (status === 404) throw new AdminFault('LS_ADMIN_OLD', adminFaults.LS_ADMIN_OLD(this.address, ifOld));
    const why =
      typeof answer === 'object' && answer !== null && 'why' in answer
        ? String(answer.why)
        : `HTTP ${status}`;
    throw new AdminFault(status === 401 ? 'LS_ADMIN_TOKEN' : 'LS_ADMIN_FAULT', `${this.address}: ${why}`);
  }

  async #fetch(ask: AdminRequest, body: unknown): Promise<{ status: number; answer: unknown }> {
    try {
      const { status, text } = await this.#transport.exchange(ask, body === null ? '' : jsonOf(body));
      return { status, answer: JSON.parse(text) as unknown };
    } catch (error) {
      return this.#transport.throwNoResponse(error, ask.timeoutMs);
    }
  }
}

/** Omits parameters that are null. */
function queryText(query: Readonly<Record<string, string | number | null | undefined>> = {}): string {
  const words = new URLSearchParams();
  for (const [name, value] of Object.entries(query))
    if (value !== null && value !== undefined) words.set(name, String(value));
  return words.size === 0 ? '' : `?${words.toString()}`;
}

/** Encodes bytes as base64. */
const jsonOf = (body: unknown): string =>
  JSON.stringify(body, function (this: Readonly<Record<string, unknown>>, name, value: unknown) {
    // `value` is no longer a Buffer here, because JSON.stringify has already converted it.
    const own = this[name];
    return own instanceof Uint8Array ? Buffer.from(own).toString('base64') : value;
  });

function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return null;
  }
}
