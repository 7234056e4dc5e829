/** Converts RabbitMQ's users, with their password hashes. */
import { typedTextIssue } from '../../base/index.ts';
import {
  DIRECTORY_PREFIX,
  RABBITMQ_ALGORITHMS,
  RABBITMQ_HASHES,
  RABBITMQ_SALT_BYTES,
  userNameIssue,
} from '../../core/access/index.ts';
import { rabbitMqPassword, type NewUser } from '../access-file.ts';
import type { Definitions, Note } from './definitions.ts';

type User = Definitions['users'][number];

/** `anonymousName`: the name under which rules apply to clients without a login. */
export function usersOf({ users }: Definitions, anonymousName: string, note: Note): NewUser[] {
  return users.flatMap((user) => {
    const { name, tags, limits } = user;
    const tell = (text: string): void => note(`user ${name}`, text);
    const why = whyLeftOut(name, anonymousName);
    if (why !== null) {
      tell(`left out, because ${why}`);
      return [];
    }
    if (tags.length > 0)
      tell('its tags give no access to the API or the web console. For that, use lockstep operator add');
    if (Object.keys(limits).length > 0) tell('its limits have no equivalent');
    const password = passwordOf(user);
    if (password === null)
      tell(
        'it has no password hash that Lockstep can check. It can log in with a certificate, or after lockstep user passwd',
      );
    return { name, password };
  });
}

function whyLeftOut(name: string, anonymousName: string): string | null {
  if (name === 'guest')
    return 'RabbitMQ accepts it only from its own machine, and Lockstep would from anywhere';
  if (name === anonymousName) return 'its rules would apply to anonymous clients';
  if (name.startsWith(DIRECTORY_PREFIX))
    return `names that start with ${DIRECTORY_PREFIX} belong to the directory`;
  const issue = userNameIssue(name) ?? typedTextIssue(name);
  return issue && `the name ${issue}`;
}

function passwordOf({ password, password_hash: hash, hashing_algorithm: named }: User): string | null {
  if (!hash) return password === undefined || /^$|\p{Cc}/u.test(password) ? null : password;
  const bytes = Buffer.from(hash, 'base64');
  // Old exports don't name the algorithm.
  const algorithm = RABBITMQ_ALGORITHMS.find(
    (one) =>
      bytes.length === RABBITMQ_SALT_BYTES + RABBITMQ_HASHES[one] &&
      (!named || named === `rabbit_password_hashing_${one}`),
  );
  return algorithm === undefined ? null : rabbitMqPassword(algorithm, bytes.toString('base64'));
}
