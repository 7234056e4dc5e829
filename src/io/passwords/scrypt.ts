/** Slow hashes. Each keeps a CPU busy for a while, so the caller must limit how many run at the same time. */
import { HASH_BYTES, scryptBytes, type ScryptCost } from '../../core/access/index.ts';
import type { PasswordHashing } from '../../ports/index.ts';
import { pbkdf2, scrypt } from '../side-process/index.ts';

export class NodeScrypt implements PasswordHashing {
  pbkdf2(password: Uint8Array, salt: Uint8Array, iterations: number): Promise<Uint8Array> {
    return pbkdf2(password, salt, iterations, 64, 'sha512');
  }

  scrypt(password: Uint8Array, salt: Uint8Array, cost: ScryptCost): Promise<Uint8Array> {
    const { logN, r, p } = cost;
    // Node counts slightly more than N × r blocks. Twice that covers everything else it needs.
    const options = { N: 2 ** logN, r, p, maxmem: 2 * scryptBytes(cost) + 1024 * 1024 };
    return scrypt(password, salt, HASH_BYTES, options);
  }
}
