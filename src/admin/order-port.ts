/**
 * Opens an HTTP port for the API, with or without TLS, and limits its idle connections. The endpoints come from the
 * server's table. Errors are `{ code, why }` with a status of 4xx or 5xx. `front` answers all other requests.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline, Readable } from 'node:stream';
import type { SecureContextOptions, TlsOptions } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { errorText, type Log } from '../base/index.ts';
import { isSecure, TlsPort } from '../io/tls-port/index.ts';
import { batchIn } from './batch.ts';
import { bodyOf, CLIENT_BYTES_MAX } from './body.ts';
import { AdminFault, adminFaults, type AdminFaultCode } from './faults.ts';
import type { Route, Routes, Streamed } from './order.ts';
import { Places } from './places.ts';
import { mayAs, type Who } from './roles.ts';

const REQUEST_MS_MAX = 10_000;
/** The web console polls every ten seconds. With a shorter timeout, each poll would need a new TLS connection. */
const KEPT_MS = 30_000;
const LOOK_MS = 2_000;
const LOOPBACK = /^(::1$|(::ffff:)?127\.)/;

export type OrderPortOptions = Readonly<{
  host: string;
  port: number;
  tls: TlsOptions;
  /** Certificate for clients that do not know the pair's secret. */
  certificate: () => SecureContextOptions;
  routes: Routes;
  /**
   * Returns who sent the request; null if it has no valid token. Throws `AdminFault` if there is a more specific
   * reason.
   */
  whoAsks: (request: IncomingMessage) => Who | null | Promise<Who | null>;
  /** Handles a request that is not for an endpoint, and returns true. Returns false for all others. */
  front: (path: string, request: IncomingMessage, response: ServerResponse) => boolean | Promise<boolean>;
  /** Allows clients to log in with a name and a password. */
  takesPasswords: boolean;
  log: Log;
}>;

export type OrderPort = Readonly<{
  /** The open port. If port 0 was requested, the system has chosen one. */
  port: number;
  /** Accepts no more requests and aborts open ones. Fulfils when the port is free. Safe to repeat. */
  close(): Promise<void>;
}>;

/** Fulfils when the port is open. Rejects with the system's error. */
export function openOrderPort(options: OrderPortOptions): Promise<OrderPort> {
  // By default, Node checks only every 30 s for requests that take too long.
  const server = createServer(
    // The URL can contain a client ID, in which each byte takes up to three.
    { connectionsCheckingInterval: LOOK_MS, keepAlive: true, maxHeaderSize: CLIENT_BYTES_MAX },
    (request, response) => {
      void answer({ ...options, known }, request, response);
    },
  );
  const port = new TlsPort(server, {
    options: options.tls,
    certificate: options.certificate,
    // TLS has already informed the client.
    failed: () => undefined,
  });
  const places = new Places(server);
  const known = (request: IncomingMessage, response: ServerResponse): void =>
    places.keep(port.carrierOf(request.socket), (then) => response.once('close', then));
  server.requestTimeout = REQUEST_MS_MAX;
  server.headersTimeout = REQUEST_MS_MAX;
  server.keepAliveTimeout = KEPT_MS;
  return new Promise((settle, reject) => {
    server.once('error', reject);
    server.listen(options.port, options.host, () => {
      const close = (): Promise<void> => {
        const isClosed = closed(server);
        port.clear();
        return isClosed;
      };
      settle({ port: portOf(server, options.port), close });
    });
  });
}

type Desk = OrderPortOptions &
  Readonly<{
    /** Keeps the operator's connection open until the answer is sent. */
    known: (request: IncomingMessage, response: ServerResponse) => void;
  }>;

async function answer(desk: Desk, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { routes, log } = desk;
  try {
    const [path, query] = placeIn(request);
    const isAnswered = desk.front(path, request, response);
    if (isAnswered === true || (isAnswered !== false && (await isAnswered))) return;
    const asked = desk.whoAsks(request);
    const who = asked instanceof Promise ? await asked : asked;
    if (who === null) throw fault('LS_ADMIN_TOKEN', adminFaults.LS_ADMIN_TOKEN());
    desk.known(request, response);
    const route = routeFor(routes, path, request.method);
    if (!mayAs(who.role, route.role))
      throw fault('LS_ADMIN_ROLE', adminFaults.LS_ADMIN_ROLE(who.name, who.role, route.role));
    const found = await route.act(await bodyFor(route, request), {
      who,
      query: new URLSearchParams(query),
      batch: batchIn(request),
      isPrivate: isSecure(request.socket) || LOOPBACK.test(request.socket.remoteAddress ?? ''),
      afterwards: (act) =>
        response.once('finish', () => {
          act().catch((error: unknown) => {
            const text = adminFaults.LS_ADMIN_FAULT(errorText(error));
            log.say({ level: 'error', text, code: 'LS_ADMIN_FAULT' });
          });
        }),
    });
    if (typeof route.answers !== 'string') reply(response, route.status, found);
    else if (isStreamed(found)) stream(response, route.answers, found);
    else {
      response.writeHead(route.status, { 'content-type': route.answers, 'cache-control': 'no-store' });
      response.end(found);
    }
  } catch (error) {
    const known =
      error instanceof AdminFault
        ? error
        : fault('LS_ADMIN_FAULT', adminFaults.LS_ADMIN_FAULT(errorText(error)));
    if (!(error instanceof AdminFault)) log.say({ level: 'error', text: known.message, code: known.code });
    refuse(desk, request, response, known);
  }
}

function placeIn({ url = '/' }: IncomingMessage): [path: string, query: string] {
  // Some programs send the server's name too. Source: RFC 9112 §3.2.2.
  const [path = '/', query = ''] = url.replace(/^https?:\/\/[^/?]*/i, '').split('?');
  return [path, query];
}

function routeFor(routes: Routes, path: string, method = ''): Route {
  const route = Object.hasOwn(routes, `${method} ${path}`) ? routes[`${method} ${path}`] : undefined;
  if (route !== undefined) return route;
  const wanted = methodsAt(routes, path);
  if (wanted.length === 0) throw fault('LS_ADMIN_PATH', adminFaults.LS_ADMIN_PATH(path));
  throw fault('LS_ADMIN_METHOD', adminFaults.LS_ADMIN_METHOD(path, wanted.join(' or ')));
}

const methodsAt = (routes: Routes, path: string): string[] =>
  ['GET', 'POST'].filter((method) => Object.hasOwn(routes, `${method} ${path}`));

async function bodyFor({ takes, wanted, bodyBytesMax }: Route, request: IncomingMessage): Promise<unknown> {
  if (takes === null) return null;
  const read = takes.safeParse(await bodyOf(request, bodyBytesMax));
  if (read.success) return read.data;
  throw fault('LS_ADMIN_BODY', adminFaults.LS_ADMIN_BODY(`${wanted}, at most ${bodyBytesMax} bytes`));
}

const isStreamed = (found: unknown): found is Streamed =>
  typeof found === 'object' && found !== null && 'bytes' in found && 'close' in found;

function stream(response: ServerResponse, type: string, { bytes, close }: Streamed): void {
  response.once('close', close);
  if (response.destroyed) {
    close();
    return;
  }
  response.writeHead(200, { 'content-type': type, 'cache-control': 'no-store' });
  // An error closes the connection, so the client knows that the data is incomplete.
  pipeline(Readable.from(bytes), response, () => undefined);
}

const STATUS_OF: Readonly<Partial<Record<AdminFaultCode, number>>> = {
  LS_ADMIN_TOKEN: 401,
  LS_ADMIN_LOGIN: 401,
  LS_ADMIN_SITE: 403,
  LS_ADMIN_TLS: 403,
  LS_ADMIN_ROLE: 403,
  LS_ADMIN_WAIT: 429,
  LS_ADMIN_LINK: 401,
  LS_ADMIN_EARLY: 503,
  LS_ADMIN_VIEWERS: 503,
  LS_ADMIN_SILENT: 502,
  LS_ADMIN_PATH: 404,
  LS_ADMIN_METHOD: 405,
  LS_ADMIN_BODY: 400,
  LS_ADMIN_RESTART: 409,
  LS_ADMIN_PROFILE: 409,
  LS_ADMIN_MEMBER: 409,
};

function refuse(
  desk: Desk,
  request: IncomingMessage,
  response: ServerResponse,
  { code, message }: AdminFault,
): void {
  if (response.headersSent) return;
  // Does not wait for the rest of a refused body.
  if (!request.complete) response.setHeader('connection', 'close');
  const status = STATUS_OF[code] ?? 500;
  for (const [name, value] of Object.entries(hintsFor(desk, status, request)))
    response.setHeader(name, value);
  reply(response, status, { code, why: message });
}

/** Returns headers that help programs to correct their request. Source: RFC 9110 §10.2, §11.6.1. */
function hintsFor(
  { routes, takesPasswords }: Desk,
  status: number,
  request: IncomingMessage,
): Record<string, string | string[]> {
  switch (status) {
    case 401:
      // Asks for a password only if nobody else can read it.
      return {
        'www-authenticate': takesPasswords && isSecure(request.socket) ? [ASKS_PASSWORD, 'Bearer'] : 'Bearer',
      };
    case 405:
      return { allow: methodsAt(routes, placeIn(request)[0]).join(', ') };
    case 429:
      return { 'retry-after': '60' };
    default:
      return {};
  }
}
const ASKS_PASSWORD = 'Basic realm="Lockstep", charset="UTF-8"';

/** A shorter answer gains nothing from gzip. A longer one would keep clients waiting while it is compressed. */
const PACKED_BYTES = { least: 1024, most: 128 * 1024 } as const;

export function reply(response: ServerResponse, status: number, body: unknown): void {
  const plain = Buffer.from(`${JSON.stringify(body)}\n`);
  const isPacked =
    takesGzip(response.req) && plain.length >= PACKED_BYTES.least && plain.length <= PACKED_BYTES.most;
  const bytes = isPacked ? gzipSync(plain, { level: 1 }) : plain;
  response.writeHead(status, {
    'content-type': 'application/json',
    'cache-control': 'no-store',
    // With this header, Node sends head and body in one piece, which is encrypted only once.
    'content-length': bytes.length,
    ...(isPacked ? { 'content-encoding': 'gzip' } : {}),
  });
  response.end(bytes);
}

export const takesGzip = ({ headers }: IncomingMessage): boolean =>
  /\bgzip\b(?!\s*;\s*q=0(?![.\d]*[1-9]))/.test(String(headers['accept-encoding']));

export const fault = (code: AdminFaultCode, text: string): AdminFault => new AdminFault(code, text);

const portOf = (server: Server, asked: number): number => {
  const address: AddressInfo | string | null = server.address();
  return typeof address === 'object' && address !== null ? address.port : asked;
};

function closed(server: Server): Promise<void> {
  return new Promise((settle) => {
    server.close(() => settle());
    server.closeAllConnections();
  });
}
