/**
 * Error texts for refused clients, which follow "A client at …" in the log. A line never contains a password. It
 * contains a user name only if that user exists, because people type passwords in the wrong field.
 */

/** A client's text, short and quoted. */
const quoted = (text: string): string => JSON.stringify(text.length > 100 ? `${text.slice(0, 97)}...` : text);

export const describeClient = (user: string | null, clientId: string): string =>
  `${user === null ? 'anonymous' : `user ${quoted(user)}`}, client ${quoted(clientId)}`;

export const accessErrors = {
  LS_ACCESS_PASSWORD: (user: string | null) =>
    user === null
      ? 'sent an unknown user name. `lockstep user list` shows all users'
      : `sent a wrong password for user ${quoted(user)}. \`lockstep user passwd\` changes it`,
  LS_ACCESS_ANONYMOUS: (setting: string) =>
    `sent no user name, and access.anonymous is ${setting}${setting === 'loopback' ? ', which excludes other machines and proxies' : ''}. Log in as a user (\`lockstep user add\`)`,
  LS_ACCESS_CERTIFICATE: (name: string) =>
    `has a certificate for ${quoted(name)}, which is not a user, and access.certificateNames is known. Add the user with \`lockstep user add --no-password\``,
  LS_ACCESS_CERTIFICATE_SUBJECT: (subject: string) =>
    `has a certificate with the subject ${JSON.stringify(subject.slice(0, 500))}, which no user has. Add it to access.certificateUsers`,
  LS_ACCESS_CERTIFICATE_NAME: (name: string) =>
    `has a certificate for ${quoted(name)} but sent a different user name. Send the same name or none, or set access.certificateNames to ignore`,
  LS_ACCESS_BUSY: (waiting: number) =>
    `was told to retry later, because ${waiting} logins are waiting for their password check. Look for a client that logs in repeatedly`,
  LS_ACCESS_CERTIFICATE_LDAP: (name: string) =>
    `has a certificate for ${quoted(name)}, but only directory accounts have such names. Issue one for another name`,
  LS_LDAP_REFUSED: (why: string) => `is no local user, and its directory login was refused: ${why}`,
  LS_LDAP_UNAVAILABLE: (why: string) => `was told to retry its directory login later: ${why}`,
  LS_LDAP_ENDED: (who: string) =>
    `(${who}) was disconnected, because its directory login is no longer valid. It must log in again`,
  LS_LDAP_TLS: () =>
    'is no local user, and directory logins need TLS. Connect it to a listener with TLS, or set ldap.loginsWithoutTls to allow',
  LS_ACCESS_SCRAM: (why: string) => `failed to authenticate with SCRAM: ${why}`,
  LS_ACCESS_WILL: (who: string, topic: string) =>
    `(${who}) was refused, because no rule allows it to publish its will message to ${quoted(topic)}. See \`lockstep rule list\``,
  LS_ACCESS_PUBLISH: (who: string, topic: string) =>
    `(${who}) published to ${quoted(topic)}, but no rule allows it. The message was not published. See \`lockstep rule list\``,
  LS_ACCESS_SUBSCRIBE: (who: string, filter: string) =>
    `(${who}) tried to subscribe to ${quoted(filter)}, but no rule allows it, or one denies a part of it or a topic that this queue collects. See \`lockstep rule list\``,
  LS_ACCESS_PRIVATE: (who: string) =>
    `(${who}) tried to subscribe to a temporary destination, which only its creator can read. Use an ordinary queue or topic`,
  LS_ACCESS_UNSUBSCRIBED: (who: string, filter: string) =>
    `(${who}) lost its subscription to ${quoted(filter)}, because the rules no longer allow it`,
  LS_ACCESS_RESUBSCRIBE: (who: string) =>
    `(${who}) was disconnected, because the rules have removed one of its subscriptions. It must subscribe again`,
  LS_ACCESS_REVOKED: (who: string) =>
    `(${who}) was disconnected, because its user was removed or has a new password`,
  LS_ACCESS_SESSION: (who: string) =>
    `(${who}) was refused, because its client ID belongs to another user's session. Give each client its own ID`,
} as const;

export type AccessErrorCode = keyof typeof accessErrors;

/** Whole lines of the log. */
export const directoryErrors = {
  LS_LDAP_DOWN: (state: 'down' | 'degraded' | 'late', why: string) =>
    `${{ down: 'No LDAP server is available', degraded: 'An LDAP server is not available', late: 'LDAP is too slow' }[state]}: ${why}`,
  LS_LDAP_ACCOUNT: (user: string, what: string) => `The account ${quoted(user)} ${what}`,
} as const;
