/**
 * Profile section `access`: who may connect at all. Users and rules are not in the profile: they are replicated, and
 * change while the servers run.
 */
import { choice, defaultsOf, list, milliseconds, named, text, type Options } from '../../base/index.ts';

export const accessOptions = {
  anonymous: choice(
    'loopback',
    ['loopback', 'allow', 'deny'] as const,
    'Access for clients without a user name. loopback: only over the loopback interface, and not through a proxy. deny: none. allow: anyone who can reach the port can connect, with the permissions that the rules give to everyone, or with all permissions if there are no rules. A server with a listener on the network starts only if its profile has this key.',
    { relation: 'same' },
  ),
  anonymousName: text(
    '',
    'Name for anonymous clients in rules. With guest, `lockstep rule add allow guest subscribe news/#` applies only to them. Rules for * apply to them too. Choose a name that is not a user. Empty: only rules for * apply to them.',
    { isEmptyAllowed: true, relation: 'same' },
  ),
  passwordless: choice(
    'deny',
    ['allow', 'deny'] as const,
    'Login without a password for users that have none (`lockstep user add --no-password`). With allow, anyone who can reach the port and knows the name can log in as that user. This tells devices apart on a trusted network, but it does not keep anyone out.',
    { relation: 'same' },
  ),
  certificateNames: choice(
    'ignore',
    ['ignore', 'known', 'any'] as const,
    'Use of the name in a client certificate as the user name. ignore: it is not used. known: it is used, and a certificate whose name is not a user is refused; add the user with `lockstep user add --no-password`. any: it is used, and every name is accepted, so the authority that signs the certificates decides who is a user.',
    { relation: 'same' },
  ),
  certificateUsers: named(
    {
      subjects: list(
        'a subject',
        "Subjects of this user's certificates, as `keytool` prints them: `CN=ann, OU=Shop, O=Example`.",
        { countMax: 20 },
      ),
    },
    'Users by the whole subject of their client certificates. With entries, `certificateNames` uses no common name, a certificate with another subject is refused, and a user name that the client sends is ignored.',
    { relation: 'same', countMax: 10_000, names: 'pattern' },
  ),
  virtualTopicRights: choice(
    'both',
    ['both', 'queue'] as const,
    'Permissions that a client of any protocol needs to read the queue of a virtual topic, or its dead letters. both: those for the queue and for the topic. queue: only that for the queue, as in ActiveMQ. A rule that denies the topic holds in both cases.',
    { relation: 'same' },
  ),
  queueAdmin: choice(
    'use',
    ['use', 'rule'] as const,
    'Permission that a client needs to create a queue on first use, or to delete it. use: that to use the queue is enough. rule: it also needs a rule with `activemq-admin#`, like `admin` in ActiveMQ.',
    { relation: 'same' },
  ),
  temporaryRights: choice(
    'open',
    ['open', 'rule'] as const,
    'Permission that a client needs for temporary queues and topics. open: none. rule: a rule for `$temp/#`, which covers both kinds. Its action subscribe allows creating and reading them, and publish allows sending to them.',
    { relation: 'same' },
  ),
  withoutRules: choice(
    'allow',
    ['allow', 'deny'] as const,
    'Access to topics and queues while the pair has no rules. With deny, a new pair is closed until you add its rules.',
    { relation: 'same' },
  ),
  jmsxUserId: choice(
    'login',
    ['sender', 'login'] as const,
    'Origin of the JMSXUserID of a message. sender: it is what the sender says. login: the server sets it to the user who has logged in, like populateJMSXUserID in ActiveMQ.',
    { relation: 'same' },
  ),
  jmsxUserIdTrusted: list(
    'a user name',
    'Users whose messages keep their JMSXUserID, such as that of a bridge.',
    { countMax: 100, relation: 'same' },
  ),
} as const;

export { checkCertificateUsers } from './certificate-users.ts';

export type AccessOptions = Options<typeof accessOptions>;

export const ACCESS_DEFAULTS = defaultsOf(accessOptions) as AccessOptions; // Made from the same options.

/** The keys of the section `ldap` that say how long its answers are valid, and who may ask. */
export const directoryLoginOptions = {
  recheckWithin: milliseconds(
    60_000,
    'Time within which a disabled, deleted or regrouped account loses its access, even on open connections. A login is repeated without asking the directory for this long.',
    { min: 1_000, max: 86_400_000, relation: 'same' },
  ),
  outageGrace: milliseconds(
    14_400_000,
    'Time for which accounts that had logged in keep their access while the directory is down, even after a failover. 0: no password hashes are stored, and an outage ends their access.',
    { min: 0, max: 604_800_000, relation: 'same' },
  ),
  loginsWithoutTls: choice(
    'deny',
    ['allow', 'deny'] as const,
    'Directory logins on ports without TLS. With allow, anyone who can read the network learns the passwords of company accounts.',
    { relation: 'same' },
  ),
} as const;

export type DirectoryLoginOptions = Options<typeof directoryLoginOptions>;

/** With the keys of src/io/ldap/options.ts that logins need. */
export type DirectorySettings = DirectoryLoginOptions &
  Readonly<{ servers: readonly string[]; base: string; domains: readonly string[] }>;
