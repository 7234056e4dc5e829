/**
 * The certificates of TLS listeners, and the authorities that check clients' certificates. They are read from
 * files, checked before they are used, and read again on demand. If one is bad, nothing changes. A passphrase
 * or a key never appears in a message.
 */
import { createPrivateKey, type X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { errorCode, errorText, type Clock, type Log } from '../../../base/index.ts';
import type { CertificateEnd } from '../../../core/doctor/index.ts';
import { readdir } from '../../side/index.ts';
import { NetFault, netFaults } from '../faults.ts';
import type { TlsOptions } from '../options.ts';
import { chainOf, missingIssuer, whyNotFirst, withoutIssuer, type CertificateList } from './chain.ts';
import { certificatesIn, pemFile, whyDamaged } from './pem-file.ts';

/** The result of reading all files once. */
export type CertificateSet = Readonly<{
  /** For clients that name no host, or one that is not in `byHost`. */
  usual: SecureContextOptions;
  /** By host name in lower case. `*.example.org` covers every host directly below. */
  byHost: ReadonlyMap<string, SecureContext>;
  /** Expiry date of each certificate, and of each authority for clients. */
  ends: readonly CertificateEnd[];
}>;

export type CertificatesParts = Readonly<{
  options: TlsOptions;
  /** The section of the profile, for messages; `tls` by default. */
  section?: string;
  clock: Clock;
  log: Log;
  /**
   * True while the server starts. A key that does not match its certificate, or a damaged certificate beside
   * good ones, then only causes a warning, because other listeners may be fine. Later, and in a check, such
   * files are refused.
   */
  isStart?: boolean;
}>;

/** Number of log lines in one turn of the event loop. */
const TOLD_AT_A_TIME = 20;

/** The profile key that names a file. */
type Key = 'certificateFile' | 'keyFile' | 'clientCaFile' | 'sniDirectory';

export class Certificates {
  readonly #parts: CertificatesParts;
  #current: CertificateSet;
  /** The reading in progress. There is one at a time, because otherwise an older one could finish last. */
  #reading: Promise<unknown> = Promise.resolve();

  private constructor(parts: CertificatesParts, current: CertificateSet) {
    this.#parts = parts;
    this.#current = current;
  }

  /**
   * Logs which certificates were read, and warns of those that are not valid today. Rejects with `NetFault`
   * LS_TLS_FILE.
   */
  static async read(parts: CertificatesParts): Promise<Certificates> {
    return new Certificates(parts, await setFrom(parts));
  }

  /** Replaced after each successful `reread`. */
  get current(): CertificateSet {
    return this.#current;
  }

  get clientCertificates(): TlsOptions['clientCertificates'] {
    return this.#parts.options.clientCertificates;
  }

  /** Reads the files again for new connections. Rejects like `read`, and then nothing changes. Safe to repeat. */
  reread(): Promise<void> {
    const reading = this.#reading.then(async () => {
      this.#current = await setFrom({ ...this.#parts, isStart: false });
    });
    this.#reading = reading.catch(() => undefined);
    return reading;
  }
}

/**
 * The context for the host that a client names; null for the usual one. Source: RFC 6125 §6.4.3 (a wildcard
 * is one label, the first).
 */
export function contextFor({ byHost }: CertificateSet, host: string): SecureContext | null {
  const name = host.toLowerCase();
  return byHost.get(name) ?? byHost.get(name.replace(/^[^.]+/, '*')) ?? null;
}

async function setFrom(parts: CertificatesParts): Promise<CertificateSet> {
  try {
    return await setIn(parts);
  } catch (error) {
    if (!(error instanceof BadFile)) throw error;
    const { key, file, message } = error;
    throw new NetFault('LS_TLS_FILE', netFaults.LS_TLS_FILE(`${sectionOf(parts)}.${key}`, file, message));
  }
}

const sectionOf = ({ section = 'tls' }: CertificatesParts): string => section;

async function setIn(parts: CertificatesParts): Promise<CertificateSet> {
  const { options } = parts;
  const [certificate, key, clientCa] = await Promise.all([
    contentOf('certificateFile', options.certificateFile, options),
    contentOf('keyFile', options.keyFile, options),
    options.clientCertificates === 'none' ? null : contentOf('clientCaFile', options.clientCaFile, options),
  ]);
  const told: Told[] = [];
  const judged = (name: Key, file: string, content: Buffer): Told => {
    const why = whyDamaged(content);
    const one = { key: name, file, certificates: judgedList(name, file, content), why };
    if (why !== null) refuse(parts, one, why);
    told.push(one);
    return one;
  };
  if (clientCa !== null) judged('clientCaFile', options.clientCaFile, clientCa);
  const common: SecureContextOptions = {
    minVersion: options.minVersion,
    ...(options.keyPassphrase === '' ? {} : { passphrase: options.keyPassphrase }),
    ...(clientCa === null ? {} : { ca: clientCa }),
  };
  const own = judged('certificateFile', options.certificateFile, certificate);
  const usual = { ...common, cert: inOrder(own.certificates, certificate), key };
  contextOf(parts, { key: 'keyFile', file: options.keyFile, certificate: own }, usual);
  const byHost = new Map<string, SecureContext>();
  // One file after the other: there may be thousands, and each takes a millisecond from the connected clients.
  for await (const { host, file, keyFile, cert, key: hostKey } of hostsIn(parts)) {
    const of = judged('sniDirectory', file, cert);
    const context = { ...common, cert: inOrder(of.certificates, cert), key: hostKey };
    byHost.set(host, contextOf(parts, { key: 'sniDirectory', file: keyFile, certificate: of }, context));
  }
  for (const [n, each] of told.entries()) {
    if (n % TOLD_AT_A_TIME === TOLD_AT_A_TIME - 1) await nextTurn();
    tell(parts, each);
  }
  return { usual, byHost, ends: told.flatMap(endsOf) };
}

type HostFiles = Readonly<{ host: string; file: string; keyFile: string; cert: Buffer; key: Buffer }>;

async function* hostsIn(parts: CertificatesParts): AsyncGenerator<HostFiles> {
  const { options } = parts;
  const { sniDirectory: directory } = options;
  if (directory === '') return;
  const names = await readdir(directory).catch((error: unknown) => {
    throw new BadFile('sniDirectory', directory, reasonOf(error));
  });
  const present = new Set(names);
  for (const name of names) {
    const meant = name.replace(/\.(?:crt|cer|cert|pem)(?:\.txt)?$/i, '.crt');
    // Other files, such as ca.pem, are not meant for the server.
    if (present.has(meant) || !/^.+\..+\.crt$/.test(meant)) continue;
    warn(parts, { key: 'sniDirectory', file: join(directory, name) }, `it must have the name ${meant}`);
  }
  for (const name of names.filter((each) => each.endsWith('.crt')).sort()) {
    const file = join(directory, name);
    const keyFile = file.replace(/\.crt$/, '.key');
    const cert = await contentOf('sniDirectory', file, options);
    const key = await contentOf('sniDirectory', keyFile, options);
    yield { host: name.slice(0, -'.crt'.length).toLowerCase(), file, keyFile, cert, key };
  }
}

async function contentOf(key: Key, file: string, { keyPassphrase }: TlsOptions): Promise<Buffer> {
  try {
    return await pemFile(file, keyPassphrase);
  } catch (error) {
    throw new BadFile(key, file, reasonOf(error));
  }
}

function judgedList(key: Key, file: string, content: Buffer): CertificateList {
  try {
    return certificatesIn(content);
  } catch (error) {
    throw new BadFile(key, file, reasonOf(error));
  }
}

/**
 * Sorts the certificates, because some clients need each one directly after the one that it has signed. A
 * file that is in order already stays unchanged.
 */
function inOrder(certificates: CertificateList, content: Buffer): Buffer {
  const chain = chainOf(certificates);
  if (chain.every((one, n) => one === certificates[n])) return content;
  const others = certificates.filter((one) => !chain.includes(one));
  return Buffer.from([...chain, ...others].map(String).join(''));
}

type KeyPlace = Readonly<{ key: Key; file: string; certificate: Told }>;

function contextOf(
  parts: CertificatesParts,
  { key, file, certificate }: KeyPlace,
  options: SecureContextOptions,
): SecureContext {
  let context: SecureContext;
  try {
    context = createSecureContext(options);
  } catch (error) {
    const why = certificate.why ?? (isMismatch(error) ? whyNotFirst(certificate.certificates) : null);
    if (why !== null) throw new BadFile(certificate.key, certificate.file, why);
    throw new BadFile(key, file, whyNot(error));
  }
  // OpenSSL compares key and certificate only if both are of the same kind, for example RSA.
  if (!isKeyOf(certificate.certificates[0], options))
    refuse(parts, { key, file }, OTHER_KEY, ', so TLS clients are refused');
  return context;
}

type FilePlace = Readonly<{ key: Key; file: string }>;

/** Refuses the file, or only warns while the server starts. */
function refuse(parts: CertificatesParts, place: FilePlace, why: string, consequence = ''): void {
  if (parts.isStart !== true) throw new BadFile(place.key, place.file, why);
  warn(parts, place, `${why}${consequence}`);
}

function warn(parts: CertificatesParts, { key, file }: FilePlace, why: string): void {
  const text = netFaults.LS_TLS_FILE(`${sectionOf(parts)}.${key}`, file, why);
  parts.log.say({ level: 'warn', code: 'LS_TLS_FILE', text });
}

const OTHER_KEY = 'the key does not belong to the certificate';

const isKeyOf = (certificate: X509Certificate, { key, passphrase }: SecureContextOptions): boolean =>
  certificate.checkPrivateKey(createPrivateKey({ key: key as Buffer, passphrase }));

const isMismatch = (error: unknown): boolean => errorCode(error) === 'ERR_OSSL_X509_KEY_VALUES_MISMATCH';

/** Explains the OpenSSL errors that operators run into. */
function whyNot(error: unknown): string {
  const code = errorCode(error);
  switch (code) {
    case 'ERR_OSSL_X509_KEY_VALUES_MISMATCH':
      return OTHER_KEY;
    case 'ERR_OSSL_CRYPTO_INTERRUPTED_OR_CANCELLED':
    case 'ERR_OSSL_BAD_DECRYPT':
      return 'the passphrase is missing or wrong (keyPassphrase beside it)';
    case 'ERR_OSSL_UNSUPPORTED':
      return 'it contains no private key (PEM)';
    default:
      return code ?? String(error);
  }
}

/** `why`: a problem with the file that does not stop a server from starting; null if there is none. */
type Told = FilePlace & Readonly<{ certificates: CertificateList; why: string | null }>;

/**
 * The first certificate in each file is the subject; the others have signed it. In `clientCaFile`, each is a
 * subject.
 */
const subjectsOf = ({ key, certificates }: Told): readonly X509Certificate[] =>
  key === 'clientCaFile' ? certificates : certificates.slice(0, 1);

const endsOf = (told: Told): CertificateEnd[] =>
  subjectsOf(told).map(({ subject, validTo }) => ({
    file: told.file,
    name: subject.split('\n').join(', '),
    until: Date.parse(validTo),
  }));

function tell(parts: CertificatesParts, told: Told): void {
  const { clock, log } = parts;
  const { key, file, certificates } = told;
  const where = `${sectionOf(parts)}.${key}`;
  for (const why of missing(key, certificates))
    log.say({ level: 'warn', code: 'LS_TLS_CHAIN', text: netFaults.LS_TLS_CHAIN(where, file, why) });
  for (const { subject, validFrom, validTo } of subjectsOf(told)) {
    const [from, to] = [Date.parse(validFrom), Date.parse(validTo)];
    const now = clock.wall();
    const until = new Date(to).toISOString().slice(0, 10);
    const why =
      now > to
        ? `expired on ${until}`
        : now < from
          ? `is not valid before ${new Date(from).toISOString()}`
          : null;
    if (why !== null) {
      const text = netFaults.LS_TLS_TIME(where, file, why);
      log.say({ level: 'warn', code: 'LS_TLS_TIME', text });
    } else if (key !== 'clientCaFile') {
      const name = subject.split('\n').join(', ');
      log.say({ level: 'info', text: `TLS certificate in use: ${name}, valid until ${until} (${file})` });
    }
  }
}

function missing(key: Key, certificates: CertificateList): string[] {
  if (key === 'clientCaFile')
    return withoutIssuer(certificates).map(
      ({ name, issuer }) =>
        `does not contain the certificate of ${issuer}, which signed that of ${name}. Add it; until then, clients with certificates from ${name} are refused`,
    );
  const issuer = missingIssuer(certificates);
  return issuer === null
    ? []
    : [
        `does not contain the certificate of ${issuer}, which signed it. Clients that don't have that certificate refuse this server. Append it to the file (with certbot, use fullchain.pem)`,
      ];
}

/** Thrown for a file that can't be used. The caller adds the section of the profile. */
class BadFile extends Error {
  readonly key: Key;
  readonly file: string;

  constructor(key: Key, file: string, why: string) {
    super(why);
    this.key = key;
    this.file = file;
  }
}

function reasonOf(error: unknown): string {
  switch (errorCode(error)) {
    case 'ENOENT':
      return 'there is no such file';
    case 'EACCES':
      return 'this user has no permission to read it';
    case 'EISDIR':
    case 'ENOTDIR':
      return 'it is a directory instead of a file, or a file instead of a directory';
    default:
      return errorText(error);
  }
}
