/**
 * The web server of the web console. It accepts the same requests as the admin port, but only from people who have
 * signed in. It also serves the page itself.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { SecureContextOptions } from 'node:tls';
import { gzipSync } from 'node:zlib';
import * as z from 'zod';
import {
  AdminError,
  adminErrors,
  readJsonBody,
  BODY_BYTES_MAX,
  isToken,
  openApiPort,
  QUICK_MS_MAX,
  sendJson,
  acceptsGzip,
  type ApiPort,
  type ApiRoutes,
  type Principal,
} from '../../admin/index.ts';
import { errorText, errorCode, type Cancel } from '../../base/index.ts';
import { isSecure } from '../../io/tls-port/index.ts';
import type { Profile } from '../../profile/index.ts';
import { webErrors } from '../errors.ts';
import type { ServerContext } from '../context.ts';
import type { webSessionEndpoint } from '../api/pair.ts';
import { permissionsOf } from '../operators/operator-accounts.ts';
import { peerAdminClient } from '../peer-client.ts';
import { isSharedAddress, otherPageOf, policySourceOf } from '../web-addresses.ts';
import { hasProxyEndedTls, ReverseProxies } from './reverse-proxies.ts';
import { loadStaticFiles, type StaticFiles } from './static-files.ts';
import { ManualPages } from './manual-pages.ts';
import { proxyRoutes } from './proxy.ts';
import type { WebSession } from './web-sessions.ts';

/** Interval at which the session of a page that is watching the pair is checked again. */
const SESSION_CHECK_MS = 5_000;

const RETRY_MS = 2_000;

/** Null if the profile has no web console, or if its port can't be opened. A server runs without it. */
export async function openWebServer(
  server: ServerContext,
  routes: ApiRoutes,
  certificate: () => SecureContextOptions,
): Promise<ApiPort | null> {
  const { profile, clock, log } = server;
  const { host, port } = profile.web;
  if (port === 0) return null;
  let files: ReturnType<typeof loadStaticFiles> | undefined;
  const open = async (): Promise<ApiPort> => {
    if (ownPorts(profile).includes(port)) throw new Error('another port of this server has the same number');
    const front = new WebServer(server, await (files ??= loadStaticFiles()));
    const isEndpoint = (path: string): boolean => `GET ${path}` in routes || `POST ${path}` in routes;
    return openApiPort({
      ...profile.web,
      tls: {},
      certificate,
      routes: proxyRoutes(routes, server),
      authenticate: (request) => front.authenticate(request),
      whenRevoked: (principal, end) => server.directoryOperators.whenRevoked(principal, end),
      intercept: (path, request, response) => front.handle(path, request, response),
      resolvePath: (path) => front.proxies.resolvePath(path, isEndpoint),
      isFromProxy: (request) => front.proxies.allowsPlain(request),
      acceptsPasswords: false,
      clock,
      log,
    });
  };
  const waiting: { cancel?: Cancel } = {};
  const retry = (): null => {
    waiting.cancel = clock.after(RETRY_MS, () => {
      attempt = open().then((opened) => {
        log.write({ level: 'info', text: `The web console is now available at ${host}:${port}` });
        return opened;
      }, retry);
    });
    return null;
  };
  let attempt = open().catch((error: unknown) => {
    const text = webErrors.LS_WEB_PORT(`${host}:${port}`, errorText(error));
    log.write({ level: 'warn', code: 'LS_WEB_PORT', text });
    // An address or a name may come late. A port that is in use belongs to another program.
    return /^(EADDRNOTAVAIL|EAFNOSUPPORT|ENOTFOUND|EAI_)/.test(errorCode(error) ?? '') ? retry() : null;
  });
  if ((await attempt) === null && waiting.cancel === undefined) return null;
  return {
    port,
    close: async () => {
      const opened = await attempt;
      waiting.cancel?.();
      await opened?.close();
    },
  };
}

/** The server's other ports. They are opened later, and the web console must not take one of them. */
const ownPorts = ({ listeners: { more, ...usual }, backchannel, admin }: Profile): number[] =>
  [backchannel, admin, ...Object.values(usual), ...Object.values(more)].map(({ port }) => port);

/** Maximum time that the first page waits for the other server. */
const FIRST_MS_MAX = 50;

const signIn = z.union([
  z.strictObject({ name: z.string(), password: z.string() }),
  z.strictObject({ token: z.string() }),
  z.strictObject({ link: z.string() }),
]);

type WebServerDeps = Pick<ServerContext, 'profile' | 'webSessions' | 'operators' | 'statusFeed'>;

export class WebServer {
  readonly proxies: ReverseProxies;
  readonly #server: WebServerDeps;
  readonly #files: StaticFiles;
  readonly #manual = new ManualPages();
  /** Where the page may send its requests. */
  readonly #connectSources: string;
  /** The page may load the manual's code from the other server, unless the policy can't name its host. */
  readonly #policy: string;

  constructor(server: WebServerDeps, files: StaticFiles) {
    this.#server = server;
    this.#files = files;
    this.proxies = new ReverseProxies(server.profile.web);
    const other = policySourceOf(otherPageOf(server.profile) ?? '');
    this.#connectSources = `'self' ${other}`;
    this.#policy = `${files.policy} ${other.includes('*') ? '' : other}`;
  }

  /** Only a session or an operator's token gives access to this port. Pages of other sites have neither. */
  authenticate(request: IncomingMessage): Principal | null | Promise<Principal | null> {
    return this.#principalOf(credentialOf(request));
  }

  #principalOf(credential: string): Principal | null | Promise<Principal | null> {
    const { webSessions, operators } = this.#server;
    const principal = isToken(credential) ? operators.byToken(credential) : webSessions.verify(credential);
    // The session may be valid, so the page must not sign the user out.
    if (principal === null && credential !== '' && !webSessions.isReady)
      throw new AdminError('LS_ADMIN_EARLY', adminErrors.LS_ADMIN_EARLY());
    return principal;
  }

  handle(path: string, request: IncomingMessage, response: ServerResponse): boolean | Promise<boolean> {
    const { method, headers, socket } = request;
    if (!isSecure(socket) && !this.proxies.allowsPlain(request)) {
      // A redirect would lead to the same proxy again.
      if (hasProxyEndedTls(request))
        throw new AdminError('LS_ADMIN_PROXY', adminErrors.LS_ADMIN_PROXY(socket.remoteAddress ?? ''));
      response.writeHead(308, { location: `https://${headers.host ?? ''}${request.url ?? '/'}` }).end();
      return true;
    }
    // The other server's page sends its requests here while that server is down. Browsers first send a preflight
    // request, without the session token.
    if (method === 'OPTIONS' || headers.authorization !== undefined)
      response.setHeader('access-control-allow-origin', '*');
    if (method === 'OPTIONS') {
      const allowed = { 'access-control-allow-headers': 'authorization, content-type' };
      response.writeHead(204, { ...allowed, 'access-control-max-age': '600' }).end();
      return true;
    }
    if (method === 'POST' && path === '/sign-in') return this.#signIn(request, response);
    if (method === 'POST' && path === '/sign-out') return this.#signOut(request, response);
    if (method === 'POST' && path === '/sign-in-link') return this.#sendMoveLink(request, response);
    if (method !== 'GET') return false;
    if (path === '/watch') this.#endWithSession(request, response);
    if (path === '/manual.json') return this.#sendManual(request, response);
    if (this.#files.serve(path, request, response)) return true;
    return path === '/' ? this.#page(request, response) : false;
  }

  /** A page can watch for hours. Ends its stream soon after the operator is removed or gets a new password. */
  #endWithSession(request: IncomingMessage, response: ServerResponse): void {
    const timer = setInterval(() => {
      if (this.#server.webSessions.isReady && this.authenticate(request) === null) response.destroy();
    }, SESSION_CHECK_MS);
    response.once('close', () => clearInterval(timer));
  }

  /** Without a session, the request is refused like any other. */
  async #sendManual(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    return (await this.authenticate(request)) !== null && this.#manual.send(request, response);
  }

  async #page(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    const text = this.#files.initialHtml(await this.#server.statusFeed.current(FIRST_MS_MAX));
    const isCompressed = acceptsGzip(request);
    response.writeHead(200, {
      'content-type': 'text/html; charset=utf-8',
      'cache-control': 'no-store',
      'content-security-policy': `default-src 'none'; ${this.#policy}; img-src 'self' data: blob:; connect-src ${this.#connectSources}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'`,
      'x-content-type-options': 'nosniff',
      'referrer-policy': 'no-referrer',
      ...(isCompressed ? { 'content-encoding': 'gzip' } : {}),
    });
    response.end(isCompressed ? gzipSync(text) : text);
    return true;
  }

  async #signIn(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    // Only the server's own page signs people in.
    if (!this.proxies.isFromOwnPage(request))
      throw new AdminError('LS_ADMIN_SITE', adminErrors.LS_ADMIN_SITE());
    const credentials = signIn.safeParse(await readJsonBody(request, BODY_BYTES_MAX));
    if (!credentials.success)
      throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('name and password, token, or link'));
    sendJson(response, 200, await this.#createSession(credentials.data, request));
    return true;
  }

  async #signOut(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    const { webSessions } = this.#server;
    if (!webSessions.isReady) throw new AdminError('LS_ADMIN_EARLY', adminErrors.LS_ADMIN_EARLY());
    await webSessions.end(credentialOf(request));
    sendJson(response, 200, {});
    return true;
  }

  /** A browser keeps a session for one address only. With this link, the other server's page takes it along. */
  async #sendMoveLink(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    requireLogin(await this.authenticate(request));
    sendJson(response, 200, { link: this.#server.webSessions.createMoveLink(credentialOf(request)) });
    return true;
  }

  /** A wall display stays signed in for as long as its token is valid. */
  async #resumeSession(pass: string): Promise<WebSession> {
    const principal = requireLogin(await this.#principalOf(pass));
    const until = this.#server.webSessions.claimsOf(pass)?.until ?? Number.MAX_SAFE_INTEGER;
    return { pass, until, name: principal.name, ...permissionsOf(principal) };
  }

  async #createSession(credentials: z.infer<typeof signIn>, request: IncomingMessage): Promise<WebSession> {
    const { webSessions, operators } = this.#server;
    if ('token' in credentials) {
      requireLogin(operators.byToken(credentials.token));
      return this.#resumeSession(credentials.token);
    }
    if ('link' in credentials) {
      const moved = webSessions.redeemMoveLink(credentials.link);
      if (moved !== null) return this.#resumeSession(moved);
      const principal = await webSessions.redeemLoginLink(credentials.link);
      return principal === null
        ? this.#redeemOnOther(credentials.link)
        : requireSession(webSessions.issue(principal));
    }
    const principal = await operators.byPassword({
      ...credentials,
      address: this.proxies.browserAddress(request),
      // `handle` has refused proxies that are not trusted.
      isEncrypted: isSecure(request.socket) || hasProxyEndedTls(request),
      isWanted: () => !request.socket.destroyed,
    });
    if (principal === 'wait')
      throw new AdminError('LS_ADMIN_WAIT', adminErrors.LS_ADMIN_WAIT(credentials.name));
    return requireSession(webSessions.issue(requireLogin(principal)));
  }

  /** Only the server that made a link knows it, but an address that both servers share may lead to this one. */
  async #redeemOnOther(link: string): Promise<WebSession> {
    const { profile } = this.#server;
    const found = isSharedAddress(profile)
      ? await peerAdminClient<{ 'POST /web-session': typeof webSessionEndpoint }>({ current: profile })
          .post('/web-session', { link }, { timeoutMs: QUICK_MS_MAX })
          .catch(() => null)
      : null;
    const session = found?.session ?? null;
    if (session === null) throw new AdminError('LS_ADMIN_LINK', adminErrors.LS_ADMIN_LINK());
    return session;
  }
}

const credentialOf = ({ headers }: IncomingMessage): string =>
  /^Bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1] ?? '';

function requireLogin(principal: Principal | null): Principal {
  if (principal === null) throw new AdminError('LS_ADMIN_LOGIN', adminErrors.LS_ADMIN_LOGIN());
  return principal;
}

function requireSession(session: WebSession | null): WebSession {
  if (session === null) throw new AdminError('LS_ADMIN_EARLY', adminErrors.LS_ADMIN_EARLY());
  return session;
}
