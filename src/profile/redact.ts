/** Redacts the parts of addresses that may grant access, because operators of every role read errors and settings. */

/** A URL, which may be in quotes. Its login, and everything after its host, may grant access. */
const ADDRESS = /([a-z][a-z\d+.-]{1,30}:\/+(?!\/))((?:\\.|[^\s"])+)/gi;
/** A value in a connection string or a query. */
const SECRET = /((?:password|pwd|secret|token|key|code|sig)=)(?:\\.|[^"])*/gi;

export const redactCredentials = (text: string): string =>
  text
    .replaceAll(ADDRESS, (_, start: string, rest: string) => start + hostIn(rest))
    .replaceAll(SECRET, '$1…');

function hostIn(text: string): string {
  const [, login, host = '', rest = ''] = /^([^/?#]*@)?([^/?#]*)(.*)$/s.exec(text) ?? [];
  // A password with a slash looks like a port and a path.
  if (rest.includes('@') && (login !== undefined || host.includes(':'))) return '…';
  return login === undefined && rest === '' ? host : `${host}/…`;
}

/** The same for a key. In braces, YAML makes a key of whatever follows a comma in an address. */
export const redactKey = (key: string): string => redactCredentials(key).replace(/=.+/s, '=…');
