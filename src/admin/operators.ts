/**
 * Defines named operators in the admin API. `lockstep` sends only the hash of a password or a token. A browser
 * can't hash a password, so it sends the password itself, and the server hashes it.
 */
import { createHash, randomBytes } from 'node:crypto';
import * as z from 'zod';
import { permissionsShape } from './authorisation.ts';
import type { Principal } from './roles.ts';
import { raiseFormatSchema as raiseFormat } from './schemas.ts';

/** Marks tokens, so that people recognise one that has leaked. */
const TOKEN_PREFIX = 'lst_';

export const newToken = (): string => TOKEN_PREFIX + randomBytes(32).toString('base64url');
export const isToken = (text: string): boolean => text.startsWith(TOKEN_PREFIX);
/** Uses a fast hash, because 256 random bits can't be guessed. */
export const tokenHash = (token: string): string => createHash('sha256').update(token).digest('hex');

const bytes = z.base64().transform((text): Uint8Array => Buffer.from(text, 'base64'));
const name = z
  .string()
  .regex(/^[A-Za-z0-9][\w.@-]{0,63}$/)
  .describe('Up to 64 letters, digits, dots, dashes, _ and @.');
/** A password that the server still has to hash. */
export const plainPassword = z
  .string()
  .describe('The password itself, over TLS or on this machine only. The server stores only its hash.');

export const operatorChange = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.literal('person').describe('A person with a password. Replaces an operator with the same name.'),
    name,
    ...permissionsShape,
    raiseFormat,
    password: z.union([
      z.strictObject({
        cost: z.strictObject({ logN: z.int(), r: z.int(), p: z.int() }),
        salt: bytes,
        hash: bytes,
      }),
      plainPassword,
    ]),
  }),
  z.strictObject({
    type: z.literal('machine').describe('A program with a token. Replaces an operator with the same name.'),
    name,
    ...permissionsShape,
    raiseFormat,
    tokenHash: z
      .string()
      .regex(/^[0-9a-f]{64}$/)
      .describe('SHA-256 of the token, which starts with lst_.'),
    until: z.int().positive().describe('Expiry of the token, in milliseconds since 1970.'),
  }),
  z.strictObject({
    type: z
      .literal('permissions')
      .describe('Replaces the role and the grants, and keeps the password or token.'),
    name,
    ...permissionsShape,
  }),
  z.strictObject({ type: z.literal('remove'), name }),
]);
type RequestedChange = Readonly<z.infer<typeof operatorChange>>;
type Person = Extract<RequestedChange, { type: 'person' }>;
/** A change in which passwords are already hashed. */
export type OperatorChange =
  | Exclude<RequestedChange, Person>
  | (Omit<Person, 'password'> & Readonly<{ password: Exclude<Person['password'], string> }>);

export const base64 = (some: Uint8Array): string => Buffer.from(some).toString('base64');

export type OperatorLogin = Readonly<{
  name: string;
  password: string;
  address: string;
  isEncrypted: boolean;
  /** Returns true while the connection is open. */
  isWanted: () => boolean;
}>;

/** Authenticates operators, with data that both servers have. */
export interface OperatorAuthenticator {
  /** Returns null for a wrong name or password, and `wait` after too many of them or during too many logins. */
  byPassword(login: OperatorLogin): Promise<Principal | 'wait' | null>;
  /** Null unless the server may still get the accounts, or that of this token. Rejects if they don't come soon. */
  awaitAccounts?(token: string | null): Promise<void> | null;
  byToken(token: string): Principal | null;
}
