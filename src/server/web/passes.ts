/**
 * Issues and verifies the sessions of the web console, which keep operators signed in. A session is valid on both
 * servers, because both know the key that signs it. It expires after 12 hours, or earlier if the operator is removed or
 * gets a new password or token. The same applies to links that operators create.
 */
import { createHmac, randomBytes } from 'node:crypto';
import * as z from 'zod';
import { ROLES, type Who } from '../../admin/index.ts';
import { isSameText } from '../../io/tls-port/index.ts';
import type { SharedNotes } from '../../runtime/notes/index.ts';
import type { OperatorDesk } from '../operators/operator-desk.ts';

const NOTE = 'web key';
const PREFIX = 'lsp_';
export const PASS_MS = 12 * 3_600_000;
/** Short, because a link is meant for the person who has just requested it. */
export const LINK_MS = 10 * 60_000;
const LINKS_MAX = 100;

const content = z.object({
  name: z.string(),
  role: z.enum(ROLES),
  until: z.number(),
  /** From `OperatorDesk.markOf`; null for a user who knows the pair's secret. */
  mark: z.string().nullable(),
});
type Content = z.infer<typeof content>;
export type Pass = Readonly<{ pass: string; until: number } & Who>;

export type PassesParts = Readonly<{
  /** The pair's secret. */
  secret: string;
  notes: Pick<SharedNotes, 'read' | 'write'>;
  operators: Pick<OperatorDesk, 'markOf'>;
  /** Returns the pair time (ms since 1970), which both servers share. */
  time: () => number;
}>;

export class Passes {
  readonly #parts: PassesParts;
  readonly #links = new Map<string, Readonly<{ who: Who; mark: string | null; until: number }>>();

  /** The key was written, and is not committed yet. */
  #isPreparing = false;

  constructor(parts: PassesParts) {
    this.#parts = parts;
  }

  /**
   * Creates the random part of the key, which only an active server can do. Without it, a session token would help to
   * guess a weak pair.secret.
   */
  prepare(isActive: boolean): void {
    const { notes } = this.#parts;
    const isBegun = this.#isPreparing;
    // Without a commit, the next active server writes it.
    this.#isPreparing = isActive && !this.isReady;
    if (isBegun || !this.#isPreparing) return;
    notes.write(NOTE, randomBytes(32).toString('hex'), null, () => undefined);
  }

  /** False while this server does not have the data of the pair, and so knows neither sessions nor operators. */
  get isReady(): boolean {
    return this.#parts.notes.read(NOTE) !== null;
  }

  /** Returns a code that signs `who` in once. */
  linkFor(who: Who): string {
    const now = this.#parts.time();
    for (const [code, { until }] of this.#links)
      if (until < now || this.#links.size >= LINKS_MAX) this.#links.delete(code);
    const code = randomBytes(16).toString('base64url');
    this.#links.set(code, { who, mark: this.#markOf(who), until: now + LINK_MS });
    return code;
  }

  /** Null if the code was used before, is too old, or comes from another server or a former operator. */
  byLink(code: string): Who | null {
    const found = this.#links.get(code);
    this.#links.delete(code);
    if (found === undefined || found.until < this.#parts.time()) return null;
    return found.mark === this.#markOf(found.who) ? found.who : null;
  }

  /** Null if the pair has no key yet, because no server has been active since the last upgrade. */
  issue(who: Who): Pass | null {
    const { name, role } = who;
    const until = this.#parts.time() + PASS_MS;
    const written: Content = { name, role, until, mark: this.#markOf(who) };
    const text = Buffer.from(JSON.stringify(written)).toString('base64url');
    const signature = this.#signed(text);
    return signature === null ? null : { pass: `${PREFIX}${text}.${signature}`, until, name, role };
  }

  /** Null if the session is not valid. */
  holderOf(pass: string): Who | null {
    const [, text = '', given = ''] = /^lsp_([\w-]+)\.([\w-]+)$/.exec(pass) ?? [];
    const signature = this.#signed(text);
    if (text === '' || signature === null || !isSameText(given, signature)) return null;
    // It was written by `issue`, perhaps of another release.
    const read = content.safeParse(JSON.parse(Buffer.from(text, 'base64url').toString('utf8')));
    if (!read.success || read.data.until < this.#parts.time()) return null;
    const { name, mark } = read.data;
    if (mark === null) return { name, role: read.data.role };
    const operator = this.#parts.operators.markOf(name);
    return operator?.mark === mark ? { name, role: operator.role } : null;
  }

  #markOf({ name, hasSecret }: Who): string | null {
    return hasSecret === true ? null : (this.#parts.operators.markOf(name)?.mark ?? '');
  }

  #signed(text: string): string | null {
    const random = this.#parts.notes.read(NOTE);
    if (random === null) return null;
    const key = createHmac('sha256', this.#parts.secret).update(`lockstep web 1 ${random}`).digest();
    return createHmac('sha256', key).update(text).digest('base64url');
  }
}
