/**
 * The web server of the web console. It accepts the same requests as the admin port, but only from people who have
 * signed in. It also serves the page itself.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { SecureContextOptions } from 'node:tls';
import { gzipSync } from 'node:zlib';
import * as z from 'zod';
import {
  AdminFault,
  adminFaults,
  bodyOf,
  BODY_BYTES_MAX,
  isToken,
  openOrderPort,
  reply,
  takesGzip,
  type OrderPort,
  type Routes,
  type Who,
} from '../../admin/index.ts';
import { errorText } from '../../base/index.ts';
import { isSecure } from '../../io/tls-port/index.ts';
import { isLoopback, type Profile } from '../../profile/index.ts';
import { webFaults } from '../faults.ts';
import type { ServerParts } from '../parts.ts';
import { otherPageOf } from './addresses.ts';
import { pageFiles, type PageFiles } from './page-files.ts';
import { passedOn } from './passed-on.ts';
import type { Pass } from './passes.ts';

/** Interval at which the session of a page that is watching the pair is checked again. */
const PASS_LOOK_MS = 5_000;

/** Null if the profile has no web console, or if its port can't be opened. A server runs without it. */
export async function openWeb(
  server: ServerParts,
  routes: Routes,
  certificate: () => SecureContextOptions,
): Promise<OrderPort | null> {
  const { profile, log } = server;
  const { host, port } = profile.web;
  if (port === 0) return null;
  try {
    if (ownPorts(profile).includes(port)) throw new Error('another port of this server has the same number');
    const front = new Front(server, await pageFiles());
    return await openOrderPort({
      ...profile.web,
      tls: {},
      certificate,
      routes: passedOn(routes, server),
      whoAsks: (request) => front.whoAsks(request),
      front: (path, request, response) => front.answer(path, request, response),
      takesPasswords: false,
      log,
    });
  } catch (error) {
    const text = webFaults.LS_WEB_PORT(`${host}:${port}`, errorText(error));
    log.say({ level: 'warn', code: 'LS_WEB_PORT', text });
    return null;
  }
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

type FrontParts = Pick<ServerParts, 'profile' | 'passes' | 'operators' | 'watch'>;

export class Front {
  readonly #server: FrontParts;
  readonly #files: PageFiles;
  readonly #otherPage: string | null;

  constructor(server: FrontParts, files: PageFiles) {
    this.#server = server;
    this.#files = files;
    this.#otherPage = otherPageOf(server.profile);
  }

  /** Only a session or an operator's token gives access to this port. Pages of other sites have neither. */
  whoAsks({ headers }: IncomingMessage): Who | null {
    const [, word = ''] = /^Bearer +(\S+)$/i.exec(headers.authorization ?? '') ?? [];
    const { passes, operators } = this.#server;
    const who = isToken(word) ? operators.byToken(word) : passes.holderOf(word);
    // The session may be valid, so the page must not sign the user out.
    if (who === null && word !== '' && !passes.isReady)
      throw new AdminFault('LS_ADMIN_EARLY', adminFaults.LS_ADMIN_EARLY());
    return who;
  }

  answer(path: string, request: IncomingMessage, response: ServerResponse): boolean | Promise<boolean> {
    const { method, headers, socket } = request;
    if (!isSecure(socket) && !isLoopback(socket.localAddress?.replace(/^::ffff:/, ''))) {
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
    if (method !== 'GET') return false;
    if (path === '/watch') this.#endWithPass(request, response);
    if (this.#files.answer(path, request, response)) return true;
    return path === '/' ? this.#page(request, response) : false;
  }

  /** A page can watch for hours. Ends its stream soon after the operator is removed or gets a new password. */
  #endWithPass(request: IncomingMessage, response: ServerResponse): void {
    const timer = setInterval(() => {
      if (this.#server.passes.isReady && this.whoAsks(request) === null) response.destroy();
    }, PASS_LOOK_MS);
    response.once('close', () => clearInterval(timer));
  }

  async #page(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    const text = this.#files.first(await this.#server.watch.now(FIRST_MS_MAX));
    const isPacked = takesGzip(request);
    response.writeHead(200, {
      'content-type': 'text/html; charset=utf-8',
      'cache-control': 'no-store',
      'content-security-policy': `default-src 'none'; ${this.#files.policy}; img-src 'self' data:; connect-src 'self' ${this.#otherPage ?? ''}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'`,
      'x-content-type-options': 'nosniff',
      'referrer-policy': 'no-referrer',
      ...(isPacked ? { 'content-encoding': 'gzip' } : {}),
    });
    response.end(isPacked ? gzipSync(text) : text);
    return true;
  }

  async #signIn(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    // Only the server's own page signs people in.
    const { origin, host = '' } = request.headers;
    if (origin !== undefined && origin !== `${isSecure(request.socket) ? 'https' : 'http'}://${host}`)
      throw new AdminFault('LS_ADMIN_SITE', adminFaults.LS_ADMIN_SITE());
    const asked = signIn.safeParse(await bodyOf(request, BODY_BYTES_MAX));
    if (!asked.success)
      throw new AdminFault('LS_ADMIN_BODY', adminFaults.LS_ADMIN_BODY('name and password, token, or link'));
    reply(response, 200, await this.#passFor(asked.data, request));
    return true;
  }

  async #passFor(asked: z.infer<typeof signIn>, { socket }: IncomingMessage): Promise<Pass> {
    const { passes, operators } = this.#server;
    if ('token' in asked) {
      const who = known(operators.byToken(asked.token));
      // A wall display stays signed in for as long as its token is valid.
      return { pass: asked.token, until: Number.MAX_SAFE_INTEGER, ...who };
    }
    if ('link' in asked) {
      const who = passes.byLink(asked.link);
      if (who === null) throw new AdminFault('LS_ADMIN_LINK', adminFaults.LS_ADMIN_LINK());
      return issued(passes.issue(who));
    }
    const who = await operators.byPassword({
      ...asked,
      address: socket.remoteAddress ?? '',
      isWanted: () => !socket.destroyed,
    });
    if (who === 'wait') throw new AdminFault('LS_ADMIN_WAIT', adminFaults.LS_ADMIN_WAIT(asked.name));
    return issued(passes.issue(known(who)));
  }
}

function known(who: Who | null): Who {
  if (who === null) throw new AdminFault('LS_ADMIN_LOGIN', adminFaults.LS_ADMIN_LOGIN());
  return who;
}

function issued(pass: Pass | null): Pass {
  if (pass === null) throw new AdminFault('LS_ADMIN_EARLY', adminFaults.LS_ADMIN_EARLY());
  return pass;
}
