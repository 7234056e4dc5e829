/** Builds the parts of a definitions.json. */
import { createHash } from 'node:crypto';

export function rabbitUser(name: string, password: string, algorithm = 'sha256') {
  const salt = Buffer.from([0xca, 0xfe, 0, name.length]);
  const hash = createHash(algorithm).update(salt).update(password).digest();
  return {
    name,
    password_hash: Buffer.concat([salt, hash]).toString('base64'),
    hashing_algorithm: `rabbit_password_hashing_${algorithm}`,
    tags: [],
  };
}

export const permission = (
  user: string,
  vhost: string,
  configure = '.*',
  write = configure,
  read = write,
) => ({
  ...{ user, vhost, configure, write, read },
});
