/** Sends requests to the admin API of a running server, with the secret of the profile or a token. */
import { request, type IncomingMessage, type RequestOptions } from 'node:http';
import { connect, type TLSSocket } from 'node:tls';
import { errorCode } from '../base/index.ts';
import { eventsIn, type PairEvent } from '../core/events/index.ts';
import { keyedClient } from '../io/tls-port/index.ts';
import { BATCH_HEADER, batchText, type Batch } from './batch.ts';
import { AdminFault, adminFaults } from './faults.ts';
import { KeptConnection } from './kept-connection.ts';
import type { OperatorChange } from './operators.ts';
import type { Answer, Body, OrderShapes, Query } from './order.ts';
import type { ServerStatus } from './status.ts';
import { isPlain, isStranger, whyUntrusted } from './strange-tls.ts';
import { ADMIN_KEY, adminToken, NAME_HEADER } from './token.ts';

/** Timeout for quick requests. A frozen server must not keep an operator waiting. */
export const QUICK_MS_MAX = 2_000;
/**
 * Timeout for commands. A switchover drains clients and waits for the other server; the server has a shorter timeout
 * for each step.
 */
const ORDER_MS_MAX = 120_000;

/** Timeout for long lists. A server goes through a million sessions in small steps. */
export const LIST_MS_MAX = 10_000;

/** Credentials of a client that does not know the pair's secret. */
export type Login = Readonly<{
  token: string;
  /** Authorities that may have signed the server's certificate; null to connect without TLS. */
  ca: readonly string[] | null;
}>;

export type AdminAddress = Readonly<{
  host: string;
  port: number;
  secret: string;
  /** `offered`: falls back to plain HTTP for servers of the first release. */
  tls?: 'offered' | 'required';
  /** Replaces the secret. Called before each request. Rejects with a sentence that names the file. */
  login?: () => Promise<Login>;
  /** The operator, for the log. */
  by?: string;
  /** Time that the server's services may take to stop before a switchover. */
  endMs?: number;
}>;

/** Options of a request. */
type Way = Readonly<{
  timeoutMs?: number;
  batch?: Batch | null;
  /** What to do if the server is too old for this order. */
  ifOld?: string;
}>;

type Ask = Readonly<{
  method: string;
  path: string;
  timeoutMs: number;
  needsTls?: boolean;
  /** The response may take longer than the timeout, as long as data keeps arriving. */
  isLong?: boolean;
  batch?: Batch | null;
}>;

type PathOf<O, M extends string> = { [K in keyof O]: K extends `${M} ${infer P}` ? P : never }[keyof O];

/** `O`: the server's table of orders. */
export class AdminClient<O extends OrderShapes = OrderShapes> {
  readonly address: string;
  readonly #place: AdminAddress;
  readonly #kept = new KeptConnection(() => this.#connected());
  /** The credentials as last read; null if this client knows the secret. */
  #login: Login | null = null;

  constructor(place: AdminAddress) {
    const { host, port } = place;
    this.address = `${host.includes(':') ? `[${host}]` : host}:${port}`;
    this.#place = place;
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
    const answer = await this.#exchange({ method: 'GET', path, timeoutMs }, '').catch((error: unknown) => {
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
    return found as Answer<O[`GET ${P}`]['answers']>; // The server's table of orders has the same type.
  }

  async post<P extends PathOf<O, 'POST'>>(
    path: P,
    body: Body<O[`POST ${P}`]['takes']>,
    { timeoutMs = ORDER_MS_MAX + (this.#place.endMs ?? 0), batch = null, ifOld }: Way = {},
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
    const { status, text } = await this.#exchange(ask, '').catch((error: unknown) =>
      this.#silent(error, ask.timeoutMs),
    );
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
    const response = await this.#begun(asked, '').catch((error: unknown) =>
      this.#silent(error, ORDER_MS_MAX),
    );
    if (response.statusCode === 200) return response;
    return this.#refuse(response.statusCode ?? 0, parsed(await textOf(response)));
  }

  async #ask(ask: Ask, body: unknown, ifOld?: string): Promise<unknown> {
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

  async #fetch(ask: Ask, body: unknown): Promise<{ status: number; answer: unknown }> {
    try {
      const { status, text } = await this.#exchange(ask, body === null ? '' : jsonOf(body));
      return { status, answer: JSON.parse(text) as unknown };
    } catch (error) {
      return this.#silent(error, ask.timeoutMs);
    }
  }

  #silent(error: unknown, timeoutMs: number): never {
    if (error instanceof AdminFault) throw error;
    const [why, todo] = whySilent(error, timeoutMs);
    throw new AdminFault('LS_ADMIN_SILENT', adminFaults.LS_ADMIN_SILENT(this.address, why, todo));
  }

  async #exchange(ask: Ask, body: string): Promise<Readonly<{ status: number; text: string }>> {
    const response = await this.#begun(ask, body);
    return { status: response.statusCode ?? 0, text: await textOf(response) };
  }

  /**
   * Sends a request over TLS. Falls back to plain HTTP only if the server does not support TLS, because in that
   * case it has received nothing.
   */
  async #begun(ask: Ask, body: string): Promise<IncomingMessage> {
    const { tls = 'offered', login } = this.#place;
    if (login !== undefined) this.#login = await this.#read(login);
    if (this.#login?.ca === null) return this.#send(ask, body, { agent: false });
    try {
      // Opens a new connection for each command. If a reused one broke, it would be unknown whether the command had
      // arrived.
      if (ask.method !== 'GET' && (ask.batch ?? null) === null)
        return await this.#send(ask, body, { createConnection: () => this.#connected() });
      return await this.#send(ask, body, { agent: this.#kept });
    } catch (error) {
      if (login !== undefined) throw this.#untrusted(error) ?? error;
      if (isStranger(error))
        throw new AdminFault('LS_ADMIN_TOKEN', `${this.address}: ${adminFaults.LS_ADMIN_TOKEN()}`);
      if (!isPlain(error)) throw error;
      if (tls === 'required' || ask.needsTls === true)
        throw new AdminFault('LS_ADMIN_NO_TLS', adminFaults.LS_ADMIN_NO_TLS(this.address));
      return this.#send(ask, body, { agent: false });
    }
  }

  async #read(login: () => Promise<Login>): Promise<Login> {
    try {
      return await login();
    } catch (error) {
      throw new AdminFault(
        'LS_ADMIN_CREDENTIALS',
        adminFaults.LS_ADMIN_CREDENTIALS(this.address, String(Reflect.get(Object(error), 'message'))),
      );
    }
  }

  #untrusted(error: unknown): AdminFault | null {
    const why = whyUntrusted(error);
    return why === null
      ? null
      : new AdminFault('LS_ADMIN_UNTRUSTED', adminFaults.LS_ADMIN_UNTRUSTED(this.address, why));
  }

  #connected(): TLSSocket {
    const { host, port, secret } = this.#place;
    const ca = this.#login?.ca ?? null;
    return connect({
      host,
      port,
      ...(ca === null ? keyedClient({ ...ADMIN_KEY, secret }) : { ca: [...ca] }),
    });
  }

  /**
   * Does not use `fetch`. If a connection is closed before it has taken the request, `fetch` reports nothing, and the
   * process exits silently.
   */
  #send(ask: Ask, body: string, way: RequestOptions): Promise<IncomingMessage> {
    const { method, path, timeoutMs, isLong = false, batch = null } = ask;
    const { secret, by = '' } = this.#place;
    return new Promise((resolve, reject) => {
      const headers = {
        authorization: `Bearer ${this.#login?.token ?? adminToken(secret)}`,
        [NAME_HEADER]: encodeURIComponent(by),
        ...(batch === null ? {} : { [BATCH_HEADER]: batchText(batch) }),
        ...(body === ''
          ? {}
          : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) }),
      };
      const asked = request(`http://${this.address}${path}`, { method, headers, ...way }, (response) => {
        if (isLong) clearTimeout(timer);
        resolve(response);
      });
      const timer = setTimeout(() => asked.destroy(new Silence()), timeoutMs);
      if (isLong) asked.setTimeout(timeoutMs, () => asked.destroy(new Silence()));
      asked.on('close', () => clearTimeout(timer));
      asked.on('error', (error) => {
        // The server closed the kept connection in the meantime. It is gone now, so the next attempt opens a new one.
        if (asked.reusedSocket && isBroken(error)) resolve(this.#send(ask, body, way));
        else reject(error);
      });
      asked.end(body);
    });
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

async function textOf(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of response as AsyncIterable<Buffer>) chunks.push(chunk);
  return Buffer.concat(chunks).toString('utf8');
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return null;
  }
}

const isBroken = (error: unknown): boolean => ['ECONNRESET', 'EPIPE'].includes(errorCode(error) ?? '');

/** The server did not respond in time. */
class Silence extends Error {}

/** Explains to an operator what happened and what to do. */
function whySilent(error: unknown, timeoutMs: number): readonly [why: string, todo: string] {
  const code: unknown = error instanceof Error ? Reflect.get(error, 'code') : undefined;
  const why = error instanceof Error && error.message !== '' ? error.message : String(code ?? error);
  if (error instanceof Silence)
    return [`for ${timeoutMs / 1000} s`, 'the server is frozen or very busy; check its console'];
  if (code === 'ECONNREFUSED') return [why, 'the server is not running there, or uses another admin.port'];
  if (isBroken(error))
    return [
      `the connection was closed: ${why}`,
      'the server was stopping, or too many connections to its admin port are open; check `lockstep status`, and try again',
    ];
  return [why, 'check its console, and whether its machine is reachable from here'];
}
