/**
 * Opens an HTTP port for the API, with or without TLS, and limits its idle connections. The endpoints come from the
 * server's table. Errors are `{ code, why }` with a status of 4xx or 5xx. `intercept` answers all other requests.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline, Readable } from 'node:stream';
import type { SecureContextOptions, TlsOptions } from 'node:tls';
import { gzipSync } from 'node:zlib';
import {
  errorText,
  isLoopbackHost,
  STEP_BYTES,
  turnsOf,
  type Cancel,
  type Clock,
  type Log,
} from '../base/index.ts';
import { isSecure, TlsPort } from '../io/tls-port/index.ts';
import { authorise, narrowed } from './authorisation.ts';
import { parseBatchHeader } from './batch-header.ts';
import { readJsonBody, CLIENT_BYTES_MAX } from './request-body.ts';
import { AdminError, adminErrors, type AdminErrorCode } from './errors.ts';
import type { ApiRoute, ApiRoutes, StreamedResponse } from './endpoint-schema.ts';
import { IdleConnectionLimiter } from './idle-connection-limiter.ts';
import { hasLongList, jsonLine } from './json-line.ts';
import { oneAtATime } from './pipelining.ts';
import type { Principal } from './roles.ts';
import { GZIP_LEVEL, slicedGzip } from './sliced-gzip.ts';

const REQUEST_MS_MAX = 10_000;
/** The web console polls every ten seconds. With a shorter timeout, each poll would need a new TLS connection. */
const KEEP_ALIVE_MS = 30_000;
const TIMEOUT_CHECK_MS = 2_000;
const PIECE_BYTES = 256 * 1024;

export type ApiPortOptions = Readonly<{
  host: string;
  port: number;
  tls: TlsOptions;
  /** Certificate for clients that do not know the pair's secret. */
  certificate: () => SecureContextOptions;
  routes: ApiRoutes;
  /**
   * Returns who sent the request; null if it has no valid token. Throws `AdminError` if there is a more specific
   * reason.
   */
  authenticate: (request: IncomingMessage) => Principal | null | Promise<Principal | null>;
  /** Calls `end` if the operator loses access while a stream is open. */
  whenRevoked?: (principal: Principal, end: () => void, request: IncomingMessage) => Cancel;
  /** Handles a request that is not for an endpoint, and returns true. Returns false for all others. */
  intercept: (path: string, request: IncomingMessage, response: ServerResponse) => boolean | Promise<boolean>;
  /** Returns the path of the endpoint or file that a request's path stands for. By default, they are the same. */
  resolvePath?: (path: string) => string;
  /** Returns true if a request without TLS has come from a proxy that ends TLS. */
  isFromProxy?: (request: IncomingMessage) => boolean;
  /** Allows clients to log in with a name and a password. */
  acceptsPasswords: boolean;
  clock: Clock;
  log: Log;
}>;

export type ApiPort = Readonly<{
  /** The open port. If port 0 was requested, the system has chosen one. */
  port: number;
  /** Accepts no more requests and aborts open ones. Fulfils when the port is free. Safe to repeat. */
  close(): Promise<void>;
}>;

/** Fulfils when the port is open. Rejects with the system's error. */
export function openApiPort(options: ApiPortOptions): Promise<ApiPort> {
  // By default, Node checks only every 30 s for requests that take too long.
  const server = createServer(
    // The URL can contain a client ID, in which each byte takes up to three.
    { connectionsCheckingInterval: TIMEOUT_CHECK_MS, keepAlive: true, maxHeaderSize: CLIENT_BYTES_MAX },
    oneAtATime((request, response) => {
      handleRequest({ ...options, keepOpen }, request, response).catch(() => response.destroy());
    }),
  );
  const port = new TlsPort(server, {
    options: options.tls,
    certificate: options.certificate,
    // TLS has already informed the client.
    failed: () => undefined,
  });
  const idleLimiter = new IdleConnectionLimiter(server);
  const keepOpen = (request: IncomingMessage, response: ServerResponse): void =>
    idleLimiter.keepOpen(port.carrierOf(request.socket), (then) => response.once('close', then));
  server.requestTimeout = REQUEST_MS_MAX;
  server.headersTimeout = REQUEST_MS_MAX;
  server.keepAliveTimeout = KEEP_ALIVE_MS;
  return new Promise((settle, reject) => {
    // Later errors are those of connections that can't be accepted, for example because too many files are open.
    server.on('error', reject);
    server.listen(options.port, options.host, () => {
      const close = (): Promise<void> => {
        const isClosed = closeServer(server);
        port.clear();
        return isClosed;
      };
      settle({ port: portOf(server, options.port), close });
    });
  });
}

type PortContext = ApiPortOptions &
  Readonly<{
    /** Keeps the operator's connection open until the answer is sent. */
    keepOpen: (request: IncomingMessage, response: ServerResponse) => void;
  }>;

async function handleRequest(
  context: PortContext,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { routes, log } = context;
  try {
    const [path, search] = splitUrl(request, context);
    const isHandled = context.intercept(path, request, response);
    if (isHandled === true || (isHandled !== false && (await isHandled))) return;
    const pending = context.authenticate(request);
    const sender = pending instanceof Promise ? await pending : pending;
    if (sender === null) throw createAdminError('LS_ADMIN_TOKEN', adminErrors.LS_ADMIN_TOKEN());
    context.keepOpen(request, response);
    const route = routeFor(routes, path, request.method);
    const query = new URLSearchParams(search);
    const principal = narrowed(sender, query);
    const found = await route.handle(await authorise(principal, route, () => bodyFor(route, request)), {
      principal,
      query,
      batch: parseBatchHeader(request),
      isPrivate:
        isSecure(request.socket) ||
        isLoopbackHost(request.socket.remoteAddress) ||
        context.isFromProxy?.(request) === true,
      isLocal: request.socket.remoteAddress === request.socket.localAddress,
      afterResponse: (act) =>
        response.once('finish', () => {
          act().catch((error: unknown) => {
            const text = adminErrors.LS_ADMIN_FAULT(errorText(error));
            log.write({ level: 'error', text, code: 'LS_ADMIN_FAULT' });
          });
        }),
    });
    if (isStreamed(found)) endWhenRevoked(context, principal, response);
    await sendResult(context, response, route, found);
  } catch (error) {
    const adminError =
      error instanceof AdminError
        ? error
        : createAdminError('LS_ADMIN_FAULT', adminErrors.LS_ADMIN_FAULT(errorText(error)));
    if (!(error instanceof AdminError))
      log.write({ level: 'error', text: adminError.message, code: adminError.code });
    sendError(context, request, response, adminError);
  }
}

function endWhenRevoked({ whenRevoked }: PortContext, principal: Principal, response: ServerResponse): void {
  if (whenRevoked === undefined || response.destroyed) return;
  const cancel = whenRevoked(principal, () => response.destroy(), response.req);
  response.once('close', cancel);
}

/** Bytes for a route with JSON are encoded already. */
async function sendResult(
  { clock }: PortContext,
  response: ServerResponse,
  { responseSchema, status }: ApiRoute,
  found: unknown,
): Promise<void> {
  const turns = turnsOf(clock);
  const type = typeof responseSchema === 'string' ? responseSchema : null;
  if (type !== null && isStreamed(found)) return stream(response, type, found);
  let bytes: Uint8Array;
  if (found instanceof Uint8Array) bytes = found;
  else if (type !== null) bytes = Buffer.from(String(found));
  else if (hasLongList(found)) bytes = Buffer.concat(await turns.run(jsonLine(found)));
  else return sendJson(response, status, found);
  if (type === null && bytes.length <= GZIP_BYTES.most) return sendEncodedJson(response, status, bytes);
  const isCompressed = acceptsGzip(response.req) && bytes.length >= GZIP_BYTES.least;
  if (isCompressed) bytes = await turns.run(slicedGzip(bytes));
  // The caller may have given up meanwhile, and `pipeline` would throw.
  if (response.destroyed) return;
  response.writeHead(status, {
    'content-type': type ?? 'application/json',
    'cache-control': 'no-store',
    'content-length': bytes.length,
    ...(isCompressed ? { 'content-encoding': 'gzip' } : {}),
  });
  // TLS encrypts all that it is given in one turn, so each piece waits for the previous one.
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      if (at > 0) await turns.spend(PIECE_BYTES / STEP_BYTES);
      yield bytes.subarray(at, at + PIECE_BYTES);
    }
  }
  pipeline(pieces, response, () => undefined);
}

function splitUrl(
  { url = '/' }: IncomingMessage,
  { resolvePath }: ApiPortOptions,
): [path: string, query: string] {
  // Some programs send the server's name too. Source: RFC 9112 §3.2.2.
  const [path = '/', query = ''] = url.replace(/^https?:\/\/[^/?]*/i, '').split('?');
  return [resolvePath?.(path) ?? path, query];
}

function routeFor(routes: ApiRoutes, path: string, method = ''): ApiRoute {
  const route = Object.hasOwn(routes, `${method} ${path}`) ? routes[`${method} ${path}`] : undefined;
  if (route !== undefined) return route;
  const wanted = methodsAt(routes, path);
  if (wanted.length === 0) throw createAdminError('LS_ADMIN_PATH', adminErrors.LS_ADMIN_PATH(path));
  throw createAdminError('LS_ADMIN_METHOD', adminErrors.LS_ADMIN_METHOD(path, wanted.join(' or ')));
}

const methodsAt = (routes: ApiRoutes, path: string): string[] =>
  ['GET', 'POST'].filter((method) => Object.hasOwn(routes, `${method} ${path}`));

async function bodyFor(
  { requestSchema, expectedBody, bodyBytesMax }: ApiRoute,
  request: IncomingMessage,
): Promise<unknown> {
  if (requestSchema === null) return null;
  const read = requestSchema.safeParse(await readJsonBody(request, bodyBytesMax));
  if (read.success) return read.data;
  const excess = read.error.issues.find((issue) => issue.code === 'too_big');
  const unit = excess?.origin === 'string' ? ' characters' : excess?.origin === 'array' ? ' items' : '';
  throw createAdminError(
    'LS_ADMIN_BODY',
    adminErrors.LS_ADMIN_BODY(
      excess
        ? `at most ${excess.maximum}${unit} in ${excess.path.join('.')}`
        : `${expectedBody}, at most ${bodyBytesMax} bytes`,
    ),
  );
}

const isStreamed = (found: unknown): found is StreamedResponse =>
  typeof found === 'object' && found !== null && 'bytes' in found && 'close' in found;

function stream(response: ServerResponse, type: string, { bytes, close }: StreamedResponse): void {
  response.once('close', close);
  if (response.destroyed) {
    close();
    return;
  }
  response.writeHead(200, {
    'content-type': type,
    // A proxy that compresses or buffers a stream holds its lines back. The second header is for nginx.
    'cache-control': 'no-store, no-transform',
    'x-accel-buffering': 'no',
  });
  // A pipeline adds seven listeners for `close` to ours. With more than ten, Node prints a warning of a leak.
  response.setMaxListeners(20);
  // An error closes the connection, so the client knows that the data is incomplete.
  pipeline(Readable.from(bytes), response, () => undefined);
}

const STATUS_OF: Readonly<Partial<Record<AdminErrorCode, number>>> = {
  LS_ADMIN_TOKEN: 401,
  LS_ADMIN_LOGIN: 401,
  LS_ADMIN_SITE: 403,
  LS_ADMIN_TLS: 403,
  LS_ADMIN_PROXY: 403,
  LS_ADMIN_ROLE: 403,
  LS_ADMIN_GRANT: 403,
  LS_ADMIN_NO_ROLE: 403,
  LS_ADMIN_DIRECTORY_TLS: 403,
  LS_ADMIN_DIRECTORY: 503,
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
  LS_ADMIN_PROGRAM: 409,
  LS_ADMIN_MEMBER: 409,
};

function sendError(
  context: PortContext,
  request: IncomingMessage,
  response: ServerResponse,
  { code, message }: AdminError,
): void {
  if (response.headersSent) return;
  // Does not wait for the rest of a refused body.
  if (!request.complete) response.setHeader('connection', 'close');
  const status = STATUS_OF[code] ?? 500;
  for (const [name, value] of Object.entries(errorHeaders(context, status, request)))
    response.setHeader(name, value);
  sendJson(response, status, { code, why: message });
}

/** Returns headers that help programs to correct their request. Source: RFC 9110 §10.2, §11.6.1. */
function errorHeaders(
  context: PortContext,
  status: number,
  request: IncomingMessage,
): Record<string, string | string[]> {
  switch (status) {
    case 401:
      // Asks for a password only if nobody else can read it.
      return {
        'www-authenticate':
          context.acceptsPasswords && isSecure(request.socket) ? [BASIC_CHALLENGE, 'Bearer'] : 'Bearer',
      };
    case 405:
      return { allow: methodsAt(context.routes, splitUrl(request, context)[0]).join(', ') };
    case 429:
      return { 'retry-after': '60' };
    default:
      return {};
  }
}
const BASIC_CHALLENGE = 'Basic realm="Lockstep", charset="UTF-8"';

/** A shorter answer gains nothing from gzip. A longer one is compressed in slices, so that no client waits. */
const GZIP_BYTES = { least: 1024, most: 128 * 1024 } as const;

export function sendJson(response: ServerResponse, status: number, body: unknown): void {
  sendEncodedJson(response, status, Buffer.from(`${JSON.stringify(body)}\n`));
}

function sendEncodedJson(response: ServerResponse, status: number, plain: Uint8Array): void {
  const isCompressed =
    acceptsGzip(response.req) && plain.length >= GZIP_BYTES.least && plain.length <= GZIP_BYTES.most;
  const bytes = isCompressed ? gzipSync(plain, { level: GZIP_LEVEL }) : plain;
  response.writeHead(status, {
    'content-type': 'application/json',
    'cache-control': 'no-store',
    // With this header, Node sends head and body in one piece, which is encrypted only once.
    'content-length': bytes.length,
    ...(isCompressed ? { 'content-encoding': 'gzip' } : {}),
  });
  response.end(bytes);
}

export const acceptsGzip = ({ headers }: IncomingMessage): boolean =>
  /\bgzip\b(?!\s*;\s*q=0(?![.\d]*[1-9]))/i.test(String(headers['accept-encoding']));

export const createAdminError = (code: AdminErrorCode, text: string): AdminError =>
  new AdminError(code, text);

const portOf = (server: Server, requested: number): number => {
  const address: AddressInfo | string | null = server.address();
  return typeof address === 'object' && address !== null ? address.port : requested;
};

function closeServer(server: Server): Promise<void> {
  return new Promise((settle) => {
    server.close(() => settle());
    server.closeAllConnections();
  });
}
