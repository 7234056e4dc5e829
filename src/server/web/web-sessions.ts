/**
 * Issues and verifies the sessions of the web console, which keep operators signed in. A session is valid on both
 * servers, because both know the key that signs it. It expires after 12 hours, or earlier if the operator signs out,
 * is removed, or gets a new password or token. The same applies to links that operators create.
 */
import { createHmac, randomBytes } from 'node:crypto';
import * as z from 'zod';
import { ROLES, tokenHash, type Principal } from '../../admin/index.ts';
import { isSameSecret, acceptedSecrets, secretsOf, type SecretSource } from '../../io/tls-port/index.ts';
import type { ReplicatedMetadata } from '../../runtime/metadata/index.ts';
import type { DirectoryOperators } from '../operators/directory-operators.ts';
import type { EndedSessions } from '../operators/ended-sessions.ts';
import { permissionsOf, type OperatorAccounts } from '../operators/operator-accounts.ts';

const METADATA_KEY = 'web key';
const PREFIX = 'lsp_';
export const WEB_SESSION_MS = 12 * 3_600_000;
/** Short, because a link is meant for the person who has just requested it. */
export const LOGIN_LINK_MS = 10 * 60_000;
/** The browser opens it immediately. */
const MOVE_LINK_MS = 60_000;
const LINKS_MAX = 100;

const claimsSchema = z.object({
  name: z.string(),
  role: z.enum(ROLES),
  until: z.number(),
  /** From `OperatorAccounts.fingerprintOf`; null for a user who knows the pair's secret. */
  mark: z.string().nullable(),
  /** Only for an account of the directory. */
  directoryMark: z.string().optional(),
});
type Claims = z.infer<typeof claimsSchema>;
export type WebSession = Readonly<{ pass: string; until: number } & Principal>;

export type WebSessionsDeps = Readonly<{
  /** Sessions and links end with the secret under which they were made. */
  secret: SecretSource;
  metadata: Pick<ReplicatedMetadata, 'read' | 'write'>;
  operators: Pick<OperatorAccounts, 'fingerprintOf'>;
  directoryOperators: Pick<DirectoryOperators, 'resume'>;
  endedSessions: Pick<EndedSessions, 'has' | 'end'>;
  /** Returns the pair time (ms since 1970), which both servers share. */
  time: () => number;
}>;

export class WebSessions {
  readonly #deps: WebSessionsDeps;
  readonly #links = new Map<
    string,
    Readonly<{ principal: Principal; mark: string | null; until: number; secret: string }>
  >();

  /** The sessions that a browser takes to this server's address, by their codes. */
  readonly #moves = new Map<string, Readonly<{ pass: string; until: number }>>();

  /** The key was written, and is not committed yet. */
  #isPreparing = false;

  constructor(deps: WebSessionsDeps) {
    this.#deps = deps;
  }

  /**
   * Creates the random part of the key, which only an active server can do. Without it, a session token would help to
   * guess a weak pair.secret.
   */
  ensureSigningKey(isActive: boolean): void {
    const { metadata } = this.#deps;
    const wasPreparing = this.#isPreparing;
    // Without a commit, the next active server writes it.
    this.#isPreparing = isActive && !this.isReady;
    if (wasPreparing || !this.#isPreparing) return;
    metadata.write(METADATA_KEY, randomBytes(32).toString('hex'), null, () => undefined);
  }

  /** False while this server does not have the data of the pair, and so knows neither sessions nor operators. */
  get isReady(): boolean {
    return this.#deps.metadata.read(METADATA_KEY) !== null;
  }

  /** Returns a code that signs `principal` in once. */
  createLoginLink(principal: Principal): string {
    const now = this.#deps.time();
    for (const [code, { until }] of this.#links)
      if (until < now || this.#links.size >= LINKS_MAX) this.#links.delete(code);
    const code = randomBytes(16).toString('base64url');
    const { secret } = secretsOf(this.#deps.secret);
    this.#links.set(code, {
      secret,
      principal,
      mark: this.#fingerprintOf(principal),
      until: now + LOGIN_LINK_MS,
    });
    return code;
  }

  /** Null if the code was used before, is too old, or comes from another server or a former operator. */
  redeemLoginLink(code: string): Principal | null | Promise<Principal | null> {
    const found = this.#links.get(code);
    this.#links.delete(code);
    if (found === undefined || found.until < this.#deps.time()) return null;
    if (!acceptedSecrets(this.#deps.secret).includes(found.secret)) return null;
    if (found.principal.directoryMark !== undefined)
      return this.#deps.directoryOperators.resume(found.principal, found.until - LOGIN_LINK_MS);
    return found.mark === this.#fingerprintOf(found.principal) ? found.principal : null;
  }

  /** Returns a code for which this server's page gets the same session once. Signing out then ends it on both pages. */
  createMoveLink(pass: string): string {
    const [oldest = ''] = this.#moves.keys();
    if (this.#moves.size >= LINKS_MAX) this.#moves.delete(oldest);
    const code = randomBytes(16).toString('base64url');
    this.#moves.set(code, { pass, until: this.#deps.time() + MOVE_LINK_MS });
    return code;
  }

  /** Null unless the code is a fresh one from `createMoveLink`. */
  redeemMoveLink(code: string): string | null {
    const found = this.#moves.get(code);
    this.#moves.delete(code);
    return found !== undefined && found.until >= this.#deps.time() ? found.pass : null;
  }

  /** Ends a session on both servers. Does nothing if it is not valid. */
  async end(token: string): Promise<void> {
    if (this.claimsOf(token) !== null)
      await this.#deps.endedSessions.end(tokenHash(token), this.#deps.time());
  }

  /** Null if the pair has no key yet, because no server has been active since the last upgrade. */
  issue(principal: Principal): WebSession | null {
    const { name, role, directoryMark } = principal;
    const until = this.#deps.time() + WEB_SESSION_MS;
    const written: Claims = { name, role, until, mark: this.#fingerprintOf(principal), directoryMark };
    const text = Buffer.from(JSON.stringify(written)).toString('base64url');
    const signature = this.#sign(text, secretsOf(this.#deps.secret).secret);
    return signature === null
      ? null
      : { pass: `${PREFIX}${text}.${signature}`, until, name, ...permissionsOf(principal) };
  }

  /** Null if the session is not valid. Only an account of the directory may have to wait. */
  verify(token: string): Principal | null | Promise<Principal | null> {
    const claims = this.claimsOf(token);
    if (claims === null) return null;
    const { name, role, mark, directoryMark } = claims;
    if (directoryMark !== undefined)
      return this.#deps.directoryOperators.resume(
        { name, role, directoryMark },
        claims.until - WEB_SESSION_MS,
      );
    if (mark === null) return { name, role };
    const operator = this.#deps.operators.fingerprintOf(name);
    return operator?.mark === mark ? { name, ...permissionsOf(operator) } : null;
  }

  /** Null if this pair has not signed the token, or its session has ended. */
  claimsOf(token: string): Claims | null {
    const [, text = '', given = ''] = /^lsp_([\w-]+)\.([\w-]+)$/.exec(token) ?? [];
    const signatures = acceptedSecrets(this.#deps.secret).flatMap((secret) => this.#sign(text, secret) ?? []);
    if (text === '' || !signatures.some((one) => isSameSecret(given, one))) return null;
    if (this.#deps.endedSessions.has(tokenHash(token), 0)) return null;
    // It was written by `issue`, perhaps of another release.
    const read = claimsSchema.safeParse(JSON.parse(Buffer.from(text, 'base64url').toString('utf8')));
    return read.success && read.data.until >= this.#deps.time() ? read.data : null;
  }

  #fingerprintOf({ name, hasSecret }: Principal): string | null {
    return hasSecret === true ? null : (this.#deps.operators.fingerprintOf(name)?.mark ?? '');
  }

  #sign(text: string, secret: string): string | null {
    const random = this.#deps.metadata.read(METADATA_KEY);
    if (random === null) return null;
    const key = createHmac('sha256', secret).update(`lockstep web 1 ${random}`).digest();
    return createHmac('sha256', key).update(text).digest('base64url');
  }
}
