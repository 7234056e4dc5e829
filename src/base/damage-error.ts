/** Stored bytes are not what was written. Source: PROTOCOL.md §2 Repair. */
import { CodedError } from './coded-error.ts';

export type Damage = Readonly<{
  /** The key of the state in hexadecimal, if only its value is affected. */
  key: string | null;
  why: string;
  /** It is in the journal or another file, so the state can still be read and changed safely. */
  isOutsideState?: true | undefined;
  /** The files are whole, but a bug keeps this run from writing them. */
  isBug?: true | undefined;
}>;

export class DamageError extends CodedError<'LS_STORE_STATE'> {
  override name = 'DamageError';
  readonly damage: Damage;

  constructor(why: string, key: string | null = null, text = why) {
    super('LS_STORE_STATE', text);
    this.damage = { key, why };
  }
}

/** Returns the damage that an error reports. Throws any other error again. */
export function damageIn(error: unknown): Damage {
  if (error instanceof DamageError) return error.damage;
  throw error;
}
