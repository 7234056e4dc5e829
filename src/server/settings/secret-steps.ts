/**
 * Plans a change of `pair.secret` as a series of applies. After each one, and halfway through it, both servers and the
 * witness accept each other, so the change may stop anywhere. Source: PROTOCOL.md §2 Secret.
 */
import { acceptedSecrets, type PairSecrets } from '../../io/tls-port/index.ts';
import { digestOf, profileKeys, type LeavesByKey } from '../../profile/index.ts';
import { applyError } from './apply-errors.ts';
import { SECRET_KEYS, type ApplyPart, type SecretsState } from './apply-plan.ts';

export const areSameSecrets = (a: PairSecrets, b: PairSecrets): boolean =>
  a.secret === b.secret && a.otherSecret === b.otherSecret;

/** A client with only one secret does not say which, so the server expects its first. */
const accepts = (server: PairSecrets, client: PairSecrets): boolean =>
  client.otherSecret === ''
    ? server.secret === client.secret
    : acceptedSecrets(() => server).includes(client.secret);

export const acceptEachOther = (a: PairSecrets, b: PairSecrets): boolean => accepts(a, b) && accepts(b, a);

/** Returns the secrets that the servers may take next, as near to `wanted` as possible. Throws `SaveError` if there are none. */
export function nextSecrets(wanted: PairSecrets, servers: readonly SecretsState[]): PairSecrets {
  const running = servers.map((one) => one.running);
  // A server may restart with the file of an interrupted step. Any other file is an edit, which this step replaces.
  const files = servers.flatMap(({ file }) =>
    running.every((one) => acceptEachOther(one, file)) ? [file] : [],
  );
  const old = running.find(({ secret }) => secret !== wanted.secret)?.secret ?? '';
  const steps = [
    wanted,
    ...(old === ''
      ? []
      : [
          { secret: wanted.secret, otherSecret: old },
          { secret: old, otherSecret: wanted.secret },
        ]),
    ...running,
  ];
  const next = steps.find((step) => [...running, ...files].every((one) => acceptEachOther(one, step)));
  if (next === undefined)
    throw applyError(
      'LS_APPLY_SECRET',
      'the servers have no secret in common',
      'Write the same one to both profiles, and restart the standby',
    );
  return next;
}

export const secretLeaves = ({ secret, otherSecret }: PairSecrets): LeavesByKey => ({
  'pair.secret': [{ path: ['pair', 'secret'], value: secret }],
  'pair.otherSecret': [{ path: ['pair', 'otherSecret'], value: otherSecret }],
});

/** Adds the secrets to a server's part, and to its copy of the other profile. */
export function withSecrets(
  part: ApplyPart,
  secrets: PairSecrets,
  servers: readonly SecretsState[],
): ApplyPart {
  const values = secretLeaves(secrets);
  const known = servers
    .flatMap(({ running, file }) => [running, file])
    .flatMap((one) => [one.secret, one.otherSecret, '']);
  const copy = profileKeys()
    .filter(({ key }) => SECRET_KEYS.includes(key))
    .map((key) => ({
      key: key.key,
      leaves: values[key.key] ?? [],
      former: known.map((value) => digestOf(key, [{ path: key.path, value }])),
    }));
  return {
    hash: part.hash,
    keys: [...part.keys, ...SECRET_KEYS],
    values: { ...part.values, ...values },
    copy: [...part.copy, ...copy],
  };
}
