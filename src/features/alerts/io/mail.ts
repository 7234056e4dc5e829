/**
 * Sends alerts by e-mail through the site's own mail server: plain text, to the addresses in the profile. Text from an
 * event can't become a header or an address.
 */
import { errorText, isLoopbackHost } from '../../../base/index.ts';
import type { MailOptions } from '../options.ts';
import type { SendResult, AlertMessage } from '../ports.ts';
import { hostname } from 'node:os';
import type SMTPTransport from 'nodemailer/lib/smtp-transport';
import { readPasswordFile as passwordIn, trustedAuthorities } from '../../../io/credentials/index.ts';

/** On this port, TLS starts before anything else is sent. Source: RFC 8314 §3.3. */
const TLS_PORT = 465;
const MINUTE_MS = 60_000;
/** Shorter timeouts can cause several copies of one e-mail. Source: RFC 5321 §4.5.3.2. */
const GREETING_MS = 5 * MINUTE_MS;
const RESPONSE_MS = 10 * MINUTE_MS;
const CONNECT_MS = MINUTE_MS;
/** Some mail servers hold back their greeting for a few seconds. */
const CHECK_MS = 25_000;

const domainOf = ({ from }: MailOptions): string => from.slice(from.indexOf('@') + 1);

async function transportTo(mail: MailOptions, settings: SMTPTransport.Options) {
  const { host, port, tls, caFile, user } = mail;
  const machine = hostname();
  const { createTransport } = await import('nodemailer');
  return createTransport({
    host,
    // Mail relays refuse a greeting without a fully qualified name. Source: RFC 5321 §4.1.1.1.
    name: machine.includes('.') ? machine : domainOf(mail),
    ...(tls === 'none' ? {} : { tls: { ca: await trustedAuthorities(caFile) } }),
    port,
    secure: port === TLS_PORT && tls !== 'none',
    // Anyone on the way can remove the offer of TLS.
    requireTLS: tls === 'required' || (tls === 'offered' && user !== '' && !isLoopbackHost(host)),
    ignoreTLS: tls === 'none',
    disableFileAccess: true,
    disableUrlAccess: true,
    ...settings,
  });
}

/** Connects, starts TLS and leaves, without a login. Rejects if that fails. */
export async function greetMailServer(mail: MailOptions): Promise<void> {
  const transport = await transportTo(mail, {
    connectionTimeout: CHECK_MS,
    greetingTimeout: CHECK_MS,
    socketTimeout: CHECK_MS,
  });
  await transport.verify().finally(() => transport.close());
}

export async function sendMailAlert(
  mail: MailOptions,
  { id, to, subject, text }: Extract<AlertMessage, { way: 'email' }>,
): Promise<SendResult> {
  const { user, passwordFile, from } = mail;
  const password = passwordFile === '' ? '' : (await passwordIn(passwordFile).catch(nameTheKey)).trim();
  const domain = domainOf(mail);
  const { default: MimeNode } = await import('nodemailer/lib/mime-node');
  // Nodemailer reports an address as it has sent it, with its own case, quotes and form of the domain.
  const envelopeOf = (address: string): string[] => new MimeNode().setHeader('To', address).getEnvelope().to;
  const transport = await transportTo(mail, {
    ...(user === '' ? {} : { auth: { user, pass: password } }),
    connectionTimeout: CONNECT_MS,
    greetingTimeout: GREETING_MS,
    socketTimeout: RESPONSE_MS,
  });
  try {
    const { rejected, rejectedErrors = [] } = await transport.sendMail({
      from,
      to: [...to],
      subject,
      text,
      // Mail programs use this ID to recognise a message that arrives twice.
      messageId: `<${id}@${domain}>`,
      // Prevents automatic replies. Source: RFC 3834 §5.
      headers: { 'Auto-Submitted': 'auto-generated' },
    });
    if (rejected.length === 0) return { kind: 'sent' };
    const why = `the mail server accepted it for everyone except ${rejected.join(', ')}`;
    const deferred = rejectedErrors.filter((error) => !isPermanent(error)).map(({ recipient }) => recipient);
    const left = to.filter((address) => envelopeOf(address).some((sent) => deferred.includes(sent)));
    return left.length === 0
      ? { kind: 'refused', why, isPartial: true }
      : { kind: 'failed', why, left, isPartial: true };
  } catch (error) {
    return { kind: isPermanent(error) ? 'refused' : 'failed', why: whyOf(error) + tlsRemedy(error) };
  } finally {
    transport.close();
  }
}

/**
 * Nodemailer's codes for an error about recipients, sender or text. Any other error, for example of the login
 * or TLS, may disappear once an operator has fixed the cause.
 */
const OF_THE_MESSAGE: readonly unknown[] = ['EENVELOPE', 'EMESSAGE'];

/** The server requires a login, or a better one, whatever the message contains. Source: RFC 4954 §6. */
const OF_THE_LOGIN: readonly number[] = [530, 534, 535, 538];

function nameTheKey(cause: unknown): never {
  throw new Error(`can't read mail.passwordFile: ${errorText(cause)}`, { cause });
}

function isPermanent(error: unknown): boolean {
  if (typeof error !== 'object' || error === null) return false;
  const status: unknown = Reflect.get(error, 'responseCode');
  const isPermanentStatus = typeof status === 'number' && status >= 500 && !OF_THE_LOGIN.includes(status);
  return isPermanentStatus && OF_THE_MESSAGE.includes(Reflect.get(error, 'code'));
}

const whyOf = (error: unknown): string => errorText(error).replaceAll(/\s+/g, ' ').slice(0, 300);

const tlsRemedy = (error: unknown): string =>
  /STARTTLS/.test(errorText(error))
    ? '. To send without encryption, even a password, write mail.tls: none'
    : '';
