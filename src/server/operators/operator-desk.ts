/**
 * Manages the accounts of operators. Both servers store them under one metadata key, so that each knows them even while
 * no server is active. Only the active server changes them. Source: src/runtime/notes/shared-notes.ts.
 */
import {
  base64,
  tokenHash,
  type Doorkeeper,
  type OperatorChange,
  type Refusal,
  type Role,
  type Who,
} from '../../admin/index.ts';
import type { Clock, Log } from '../../base/index.ts';
import { faultInCredential, type ScryptCost, type User } from '../../core/access/index.ts';
import type { SharedNotes } from '../../runtime/notes/index.ts';
import type { PasswordChecks } from '../../runtime/access/index.ts';
import { accessOrderFaults } from '../faults.ts';
import { Guesses } from './guesses.ts';
import type { KeptHomes } from './operator-homes.ts';
import type { NoteChanges } from '../note-changes.ts';

const NOTE = 'operators';
/** Limits the length of the stored value. Each operator takes about 200 bytes. */
const OPERATORS_MAX = 300;
const MARK_LENGTH = 16;

/** An operator in the metadata. */
type Kept = Readonly<
  { role: Role } & (
    | { password: Readonly<{ cost: ScryptCost; salt: string; hash: string }> }
    | { tokenHash: string; until: number }
  )
>;
type Operators = Readonly<Record<string, Kept>>;
type Done = Readonly<{ kind: 'done' }>;
/** `until`: expiry of the token; null for an operator with a password. */
type Listed = Readonly<{ name: string; role: Role; until: number | null }>;
type Known = Readonly<{ text: string; operators: Operators; users: ReadonlyMap<string, User> }>;

export type OperatorDeskParts = Readonly<{
  notes: Pick<SharedNotes, 'read'>;
  changes: NoteChanges;
  checks: PasswordChecks;
  homes: KeptHomes;
  /**
   * Pair time in milliseconds since 1970. Tokens expire by it, so that both servers refuse them at the same time,
   * whatever their own clocks show.
   */
  time: () => number;
  clock: Clock;
  log: Log;
}>;

export class OperatorDesk implements Doorkeeper {
  readonly #parts: OperatorDeskParts;
  /** The accounts as last read. The password verifier remembers passwords for these user objects. */
  #known: Known = { text: '', operators: {}, users: new Map() };
  readonly #guesses: Guesses<User>;

  constructor(parts: OperatorDeskParts) {
    this.#parts = parts;
    this.#guesses = new Guesses({
      ...parts.homes,
      now: () => parts.clock.now(),
      // Unknown names are not reported, because there can be any number of them.
      exhausted: ({ name, address, record }) => {
        if (record !== null) this.#warn(name, address);
      },
    });
  }

  #warn(name: string, address: string): void {
    const text = accessOrderFaults.LS_OPERATOR_GUESSED(name, address);
    this.#parts.log.say({ level: 'warn', code: 'LS_OPERATOR_GUESSED', text });
  }

  get all(): readonly Listed[] {
    return Object.entries(this.#read().operators)
      .map(([name, kept]) => ({ name, role: kept.role, until: 'until' in kept ? kept.until : null }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Must be called on the active server. */
  change(change: OperatorChange): Promise<Refusal | Done> {
    return this.#parts.changes.inTurn(NOTE, () => this.#change(change));
  }

  byToken(token: string): Who | null {
    const hash = tokenHash(token);
    const now = this.#parts.time();
    const found = Object.entries(this.#read().operators).find(
      ([, kept]) => 'tokenHash' in kept && kept.tokenHash === hash && kept.until > now,
    );
    return found === undefined ? null : { name: found[0], role: found[1].role };
  }

  /**
   * Returns the role of an operator, and a fingerprint that changes with the password or token. Null if there is no
   * such operator, or if the token has expired.
   */
  markOf(name: string): Readonly<{ role: Role; mark: string }> | null {
    const { operators } = this.#read();
    const kept = Object.hasOwn(operators, name) ? operators[name] : undefined;
    if (kept === undefined || ('until' in kept && kept.until <= this.#parts.time())) return null;
    const credential = 'password' in kept ? kept.password.salt + kept.password.hash : kept.tokenHash;
    return { role: kept.role, mark: tokenHash(credential).slice(0, MARK_LENGTH) };
  }

  async byPassword({
    name,
    password,
    address,
    isWanted,
  }: Parameters<Doorkeeper['byPassword']>[0]): Promise<Who | 'wait' | null> {
    const user = this.#read().users.get(name) ?? null;
    const guess = { name, password, address, record: user };
    const begun = this.#guesses.begin(guess);
    if (begun !== 'try') return begun === 'wait' ? 'wait' : null;
    const mark = this.markOf(name)?.mark;
    const login = { name, password: Buffer.from(password), user, address, isWanted };
    const outcome = await this.#parts.checks.check(login);
    if (outcome === 'busy') return 'wait';
    // Reads the operator again, who may have been removed or got another password in the meantime.
    const known = this.markOf(name);
    if (outcome === 'wrong' || known === null || known.mark !== mark) {
      this.#guesses.wrong(guess);
      return null;
    }
    this.#guesses.right(guess);
    return { name, role: known.role };
  }

  async #change(change: OperatorChange): Promise<Refusal | Done> {
    const { name } = change;
    const { operators } = this.#read();
    if (change.type === 'remove' && !Object.hasOwn(operators, name))
      return refused('LS_OPERATOR_UNKNOWN', accessOrderFaults.LS_OPERATOR_UNKNOWN(name));
    const { [name]: _, ...others } = operators;
    if (Object.keys(others).length >= OPERATORS_MAX)
      return refused('LS_ACCESS_FULL', accessOrderFaults.LS_ACCESS_FULL(`${OPERATORS_MAX} operators`));
    const fault =
      change.type === 'person' ? faultInCredential({ password: change.password, scram: null }) : null;
    if (fault !== null) return refused('LS_ACCESS_CHANGE', accessOrderFaults.LS_ACCESS_CHANGE(fault));
    const next = change.type === 'remove' ? others : { ...others, [name]: keptOf(change) };
    // An empty text would remove the key.
    const refusal = await this.#parts.changes.write(NOTE, JSON.stringify(next));
    // Forgets a removed operator now, because a new one with the same name could be added before the next read.
    this.#read();
    return refusal ?? { kind: 'done' };
  }

  #read(): Known {
    const text = this.#parts.notes.read(NOTE) ?? '{}';
    if (text === this.#known.text) return this.#known;
    // `#change` has written this, in this release or a newer one.
    const operators = JSON.parse(text) as Operators;
    const users = new Map(
      Object.entries(operators).flatMap(([name, kept]) => {
        if (!('password' in kept)) return [];
        const { cost, salt, hash } = kept.password;
        const password = { cost, salt: Buffer.from(salt, 'base64'), hash: Buffer.from(hash, 'base64') };
        return [[name, { name, credential: { password, scram: null } }] as const];
      }),
    );
    this.#known = { text, operators, users };
    this.#guesses.keepOnly((name) => Object.hasOwn(operators, name));
    return this.#known;
  }
}

function keptOf(change: Exclude<OperatorChange, { type: 'remove' }>): Kept {
  const { role } = change;
  if (change.type === 'machine') return { role, tokenHash: change.tokenHash, until: change.until };
  const { cost, salt, hash } = change.password;
  return { role, password: { cost, salt: base64(salt), hash: base64(hash) } };
}

const refused = (code: string, why: string): Refusal => ({ kind: 'refused', code, why });
