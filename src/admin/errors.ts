/** Defines the errors of the admin API, for servers and clients. */
import { CodedError, LAST_RELEASE, type ServerName } from '../base/index.ts';

export const adminErrors = {
  LS_ADMIN_PORT: (address: string, why: string) =>
    `can't open the admin port ${address} (${why}). ${/EADDRNOTAVAIL|EAFNOSUPPORT|ENOTFOUND|EAI_AGAIN/.test(why) ? "This machine does not have that address. Check that this is the right server's profile, or change admin.host" : 'If this server is already running, stop it first. Otherwise, change admin.port'}`,
  LS_ADMIN_TOKEN: () =>
    'the token is missing or wrong. Use the profile of this pair, or a token from lockstep token. Both change with pair.secret. If a server has missed that change, write the new secret to its profile, and run systemctl restart lockstep on its machine',
  LS_ADMIN_CREDENTIALS: (address: string, why: string) =>
    `no request was sent to ${address}: ${why}. Check that you have permission to read the token and the CA certificate`,
  LS_ADMIN_UNTRUSTED: (address: string, why: string, isOperator = false) =>
    `the certificate of ${address} is not trusted: ${why}. Use the pair's ca.crt${isOperator ? '. For a pair without certificates, use --fingerprint' : ''}`,
  LS_ADMIN_FINGERPRINT: (address: string, found: string) =>
    `the login was not sent to ${address}, because its certificate has another fingerprint: ${found}. Run \`lockstep certificates --fingerprint\` on a server to see the right ones`,
  LS_ADMIN_LOGIN: () =>
    'the login failed: the name, password or token is wrong, or the token has expired. `lockstep operator list` shows all operators',
  LS_ADMIN_SITE: () =>
    'nothing was done, because the request comes from another website. Behind a proxy, pass the header Host on, or set web.address',
  LS_ADMIN_TLS: (isPairToken = false) =>
    `this request requires TLS, so that nobody else can read it. Use an address that starts with https://${isPairToken ? '. For a monitor without TLS in a private network, write admin.tls: offered in both profiles' : ''}`,
  LS_ADMIN_PROXY: (address: string) =>
    `the proxy at ${address} has passed this request on without TLS. Let it connect with https://, or add its address to web.proxies if the network in between is private`,
  LS_ADMIN_NO_TLS: (address: string) =>
    `no request was sent to ${address}, because it does not answer with TLS, so another program has this port. Stop that program, or check admin.port and peer.adminPort`,
  LS_ADMIN_OLD: (address: string) =>
    `${address} runs another release, which does not support this. Finish the upgrade, so that this command and both servers have the same release`,
  LS_ADMIN_TOO_OLD: (server: ServerName, release: string) =>
    `the ${server} runs release ${release}, and this release works only with servers of ${LAST_RELEASE} or later. To keep the pair in service, install ${LAST_RELEASE} and upgrade to that first. Otherwise stop both servers with \`lockstep stop\`, the standby first, and then start them again`,
  LS_ADMIN_ROLE: (name: string, role: string, wanted: string) =>
    `${name} has the role ${role}, but this requires ${wanted}`,
  LS_ADMIN_GRANT: (name: string, grant: string, queue: string) =>
    `${name} may not ${grant} the messages of ${JSON.stringify(queue.slice(0, 400))}. That requires a grant for this queue, or the role decide`,
  LS_ADMIN_NO_ROLE: (name: string) =>
    `${name} is not an operator, because ldap.roles and ldap.queues name none of its groups. \`lockstep directory test\` shows them`,
  LS_ADMIN_DIRECTORY: () =>
    "the login can't be checked, because the directory is unavailable. Try again, or log in as a local operator. `lockstep doctor` shows the reason",
  LS_ADMIN_DIRECTORY_TLS: () =>
    'this is not a local operator, and accounts of the directory need TLS. Open the page with https://. A proxy must send X-Forwarded-Proto',
  LS_ADMIN_WAIT: (name: string) =>
    `too many wrong passwords for ${name}, or too many logins at the same time. Try again in a minute`,
  LS_ADMIN_LINK: () =>
    'this link was used before, or is older than ten minutes. Run `lockstep web` for a new one, or sign in with your password',
  LS_ADMIN_EARLY: () =>
    "this server can't sign anyone in yet, because it does not have the data of the pair. Use the other server",
  LS_ADMIN_VIEWERS: () => '16 pages of the web console are already open on this server. Close one of them',
  LS_ADMIN_PATH: (path: string) => `there is nothing at ${path}`,
  LS_ADMIN_METHOD: (path: string, wanted: string) => `${path} requires ${wanted}`,
  LS_ADMIN_BODY: (wanted: string) => `the request is not valid; expected ${wanted}`,
  LS_ADMIN_RESTART: () =>
    'the server was not restarted: it was started by hand, so nothing would start it again. Stop it, then start it as before',
  LS_ADMIN_PROFILE: (why: string) =>
    `this server was not restarted, because it would not start again with its profile: ${why}`,
  LS_ADMIN_PROGRAM: (why: string) => `the server was not restarted, because it could not start again: ${why}`,
  LS_ADMIN_MEMBER: () =>
    'this machine is a member, which runs services but no broker. Send the request to a server of the pair',
  LS_ADMIN_FAULT: (why: string) => `the server failed to answer: ${why}`,
  LS_ADMIN_SILENT: (address: string, why: string, todo: string) =>
    `${address} is not responding (${why}): ${todo}`,
} as const;

export type AdminErrorCode = keyof typeof adminErrors;

export class AdminError extends CodedError<AdminErrorCode> {
  override name = 'AdminError';
}

/** The server runs a release before the last, so its status can't be read. It can still be stopped. */
export class TooOldError extends AdminError {
  readonly server: ServerName;
  readonly release: string;

  constructor(server: ServerName, release: string) {
    super('LS_ADMIN_TOO_OLD', adminErrors.LS_ADMIN_TOO_OLD(server, release));
    this.server = server;
    this.release = release;
  }
}

/** The server did not answer a request that it may have received. */
export class InterruptedRequestError extends AdminError {}
