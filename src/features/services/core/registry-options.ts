/**
 * Options for the registry, which records which server runs each service with `run: one`. Profile section
 * `registry`.
 */
import { choice, milliseconds, path, text, type Options } from '../../../base/index.ts';
import type { ServiceIssue } from './service-options.ts';

export const registryOptions = {
  kind: choice(
    'pair',
    ['pair', 'postgres', 'mariadb'] as const,
    'Place where the servers record which of them runs each service with `run: one`. pair: the state of the pair, for its two servers. postgres, mariadb (also for MySQL): a database, for any number of servers.',
    { relation: 'same' },
  ),
  url: text(
    '',
    'Address of the database, for example postgres://lockstep@db.example.org/site or mariadb://lockstep@db.example.org/site. For a member with kind pair: the admin ports of both servers, for example 10.0.0.1:8301, 10.0.0.2:8301.',
    {
      isEmptyAllowed: true,
      form: 'secret',
    },
  ),
  passwordFile: path(
    '',
    "File with the database password, readable only by this server's user. For a member with kind pair: a file with a token from `lockstep operator token`, or with pair.secret.",
    { isEmptyAllowed: true },
  ),
  caFile: path(
    '',
    "Certificate of the authority that signed the database's certificate or, for a member with a token, the pair's: ca.crt from `lockstep init`. Empty: the authorities that this system trusts.",
    { isEmptyAllowed: true },
  ),
  name: text(
    '',
    'Name of this server in the registry. Empty: the names of the pair and the server, for example plant-a/primary; for a member, the name of its machine.',
    {
      isEmptyAllowed: true,
    },
  ),
  heartbeat: milliseconds(3_000, 'Interval at which a server renews its services in the registry.', {
    min: 100,
    max: 60_000,
    relation: 'same',
  }),
  lease: milliseconds(
    15_000,
    "Time for which a server keeps a service that it can't renew. Another server takes the service over 2 s later.",
    { min: 500, max: 3_600_000, relation: 'same' },
  ),
} as const;

export type RegistryOptions = Options<typeof registryOptions>;

/** The URL scheme of each kind of database. */
const URL_SCHEMES = { postgres: /^postgres(ql)?:\/\//, mariadb: /^(mariadb|mysql):\/\// } as const;

/** TLS parameters after the database name. They have the same names as in MySQL's own programs. */
const TLS = '(ssl-mode=(disabled|required|verify_ca|verify_identity)|ssl-ca=[^&]+)';
/** A `%` starts a percent-encoded character. */
const PART = '([^/?#%]|%[\\da-f]{2})+';
const MARIADB_URL = new RegExp(`^\\w+://${PART}/${PART}(\\?${TLS}(&${TLS})*)?$`, 'i');

export const checkRegistry = ({ kind, url, heartbeat, lease }: RegistryOptions): ServiceIssue[] => [
  ...(kind === 'pair' ? [] : urlIssues(kind, url)),
  ...(lease < 3 * heartbeat
    ? [
        {
          path: ['registry', 'lease'],
          found: lease,
          wanted: `at least three times registry.heartbeat (${3 * heartbeat} ms)`,
        },
      ]
    : []),
];

/** Checks the address. Errors show only its start, because it may contain a password. */
function urlIssues(kind: keyof typeof URL_SCHEMES, url: string): ServiceIssue[] {
  const issue = (found: string, wanted: string): ServiceIssue[] => [
    { path: ['registry', 'url'], found, wanted },
  ];
  const wanted = `the address of the database, for example ${kind}://lockstep@db.example.org/site`;
  if (!URL_SCHEMES[kind].test(url)) {
    const [scheme = ''] = /^[\w+.:-]{1,32}:\/\//.exec(url) ?? [];
    const [other] = Object.entries(URL_SCHEMES).find(([, one]) => one.test(url)) ?? [];
    return issue(scheme, other === undefined ? wanted : `${wanted}; or registry.kind: ${other}`);
  }
  // The library would look for `localhost` in the certificate.
  if (kind === 'mariadb' && /^\w+:\/\/([^/]*@)?(\[|[\d.]+[:/]).*verify_identity/i.test(url))
    return issue('', 'the host name instead of the IP address, because ssl-mode=VERIFY_IDENTITY checks it');
  if (kind === 'mariadb' && !MARIADB_URL.test(url))
    return issue(
      '',
      `${wanted}, with the password in registry.passwordFile. For TLS, append ?ssl-mode=REQUIRED or ?ssl-mode=VERIFY_IDENTITY&ssl-ca=/etc/lockstep/database.crt`,
    );
  return [];
}
