/**
 * The certificates of TLS listeners, and the authorities that check clients' certificates. They are read from
 * files, checked before they are used, and read again on demand. If one is bad, nothing changes. A passphrase
 * or a key never appears in a message.
 */
import { createHash, createPrivateKey, type X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { errorCode, errorText, type Clock, type Log } from '../../../base/index.ts';
import type { CertificateExpiry } from '../../../core/doctor/index.ts';
import { readdir } from '../../side-process/index.ts';
import { netErrors, TlsFileError } from '../errors.ts';
import type { TlsOptions } from '../options.ts';
import { chainOf, missingIssuer, whyNotFirst, withoutIssuer, type CertificateList } from './chain.ts';
import { certificatesIn, isWrongPassphrase, pemFile, whyDamaged, WRONG_PASSPHRASE } from './pem-file.ts';

/** The result of reading all files once. */
export type CertificateSet = Readonly<{
  /** For clients that name no host, or one that is not in `byHost`. */
  usual: SecureContextOptions;
  /** By host name in lower case. `*.example.org` covers every host directly below. */
  byHost: ReadonlyMap<string, SecureContext>;
  /** Expiry date of each certificate, and of each authority for clients. */
  expiries: readonly CertificateExpiry[];
  validities: readonly Validity[];
  /** The certificates in the file of `usual`, and in those of `byHost`. */
  shown: CertificateList;
  shownByHost: ReadonlyMap<string, CertificateList>;
  /** The authorities whose certificates clients may present. */
  clientAuthorities: readonly X509Certificate[];
  /** The digest of each file as it was read. */
  digests: ReadonlyMap<string, string>;
}>;

/** When clients can connect with a file. `hasOtherKey`: never, because the key does not belong to it. */
export type Validity = Readonly<{ file: string; from: number; until: number; hasOtherKey: boolean }>;

export type CertificatesDeps = Readonly<{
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
const LOG_LINES_PER_TURN = 20;

/** The profile key that names a file. */
type Key = 'certificateFile' | 'keyFile' | 'clientCaFile' | 'sniDirectory';

export class Certificates {
  readonly #deps: CertificatesDeps;
  #current: CertificateSet;
  /** The reading in progress. There is one at a time, because otherwise an older one could finish last. */
  #reading: Promise<unknown> = Promise.resolve();

  private constructor(deps: CertificatesDeps, current: CertificateSet) {
    this.#deps = deps;
    this.#current = current;
  }

  /**
   * Logs which certificates were read, and warns of those that are not valid today. Rejects with `NetError`
   * LS_TLS_FILE.
   */
  static async read(deps: CertificatesDeps): Promise<Certificates> {
    return new Certificates(deps, await setFrom(deps));
  }

  /** Replaced after each successful `reload`. */
  get current(): CertificateSet {
    return this.#current;
  }

  get options(): Pick<TlsOptions, 'clientCertificates' | 'minVersion'> {
    return this.#deps.options;
  }

  /** The keys in the profile, without `.certificateFile` and the like. */
  get section(): string {
    return sectionOf(this.#deps);
  }

  /** Lists the files that are loaded, and the certificates that have been added to `sniDirectory` since. */
  async files(): Promise<string[]> {
    const { sniDirectory } = this.#deps.options;
    const names = sniDirectory === '' ? [] : await readdir(sniDirectory).catch(() => []);
    const present = names.filter((name) => name.endsWith('.crt')).map((name) => join(sniDirectory, name));
    return [...new Set([...this.#current.digests.keys(), ...present])];
  }

  /** Returns how one of `files` differs from what is loaded; null if it does not. */
  changeOf(file: string): Promise<string | null> {
    return pemFile(file, this.#deps.options.keyPassphrase).then(
      (content) => (digestOf(content) === this.#current.digests.get(file) ? null : 'has changed'),
      (error: unknown) => (this.#current.digests.has(file) ? `can't be read: ${reasonOf(error)}` : null),
    );
  }

  /** Reads the files again for new connections. Rejects like `read`, and then nothing changes. Safe to repeat. */
  reload(): Promise<void> {
    const reading = this.#reading.then(async () => {
      this.#current = await setFrom({ ...this.#deps, isStart: false });
    });
    this.#reading = reading.catch(() => undefined);
    return reading;
  }
}

/**
 * The context for the host that a client names; null for the usual one. Source: RFC 6125 §6.4.3 (a wildcard
 * is one label, the first).
 */
export const contextFor = ({ byHost }: CertificateSet, host: string): SecureContext | null =>
  forHost(byHost, host);

/** What a client that names this host gets. */
export const shownFor = ({ shown, shownByHost }: CertificateSet, host: string): CertificateList =>
  forHost(shownByHost, host) ?? shown;

function forHost<T>(byHost: ReadonlyMap<string, T>, host: string): T | null {
  const name = host.toLowerCase();
  return byHost.get(name) ?? byHost.get(name.replace(/^[^.]+/, '*')) ?? null;
}

async function setFrom(deps: CertificatesDeps): Promise<CertificateSet> {
  try {
    return await setIn(deps);
  } catch (error) {
    if (!(error instanceof CertificateFileError)) throw error;
    const { key, file, message } = error;
    throw new TlsFileError(`${sectionOf(deps)}.${key}`, file, message);
  }
}

const sectionOf = ({ section = 'tls' }: CertificatesDeps): string => section;

async function setIn(deps: CertificatesDeps): Promise<CertificateSet> {
  const { options } = deps;
  const digests = new Map<string, string>();
  const read: Read = async (name, file) => {
    const content = await contentOf(name, file, options);
    digests.set(file, digestOf(content));
    return content;
  };
  const [certificate, key, clientCa] = await Promise.all([
    read('certificateFile', options.certificateFile),
    read('keyFile', options.keyFile),
    options.clientCertificates === 'none' ? null : read('clientCaFile', options.clientCaFile),
  ]);
  const loaded: LoadedFile[] = [];
  const load = (name: Key, file: string, content: Buffer): LoadedFile => {
    const why = whyDamaged(content);
    const one = { key: name, file, certificates: parseCertificates(name, file, content), why };
    if (why !== null) refuse(deps, one, why);
    loaded.push(one);
    return one;
  };
  const clientAuthorities =
    clientCa === null ? [] : load('clientCaFile', options.clientCaFile, clientCa).certificates;
  const common: SecureContextOptions = {
    minVersion: options.minVersion,
    ...(options.keyPassphrase === '' ? {} : { passphrase: options.keyPassphrase }),
    ...(clientCa === null ? {} : { ca: clientCa }),
  };
  const own = load('certificateFile', options.certificateFile, certificate);
  const usual = { ...common, cert: inOrder(own.certificates, certificate), key };
  contextOf(deps, { key: 'keyFile', file: options.keyFile, certificate: own }, usual);
  const byHost = new Map<string, SecureContext>();
  const shownByHost = new Map<string, CertificateList>();
  // One file after the other: there may be thousands, and each takes a millisecond from the connected clients.
  for await (const { host, file, keyFile, cert, key: hostKey } of hostsIn(deps, read)) {
    const of = load('sniDirectory', file, cert);
    const context = { ...common, cert: inOrder(of.certificates, cert), key: hostKey };
    byHost.set(host, contextOf(deps, { key: 'sniDirectory', file: keyFile, certificate: of }, context));
    shownByHost.set(host, of.certificates);
  }
  for (const [n, each] of loaded.entries()) {
    if (n % LOG_LINES_PER_TURN === LOG_LINES_PER_TURN - 1) await nextTurn();
    logFile(deps, each);
  }
  return {
    ...{ usual, byHost, shownByHost, clientAuthorities, digests },
    shown: own.certificates,
    expiries: loaded.flatMap(expiriesOf),
    validities: loaded.map(validityOf),
  };
}

type Read = (key: Key, file: string) => Promise<Buffer>;

const digestOf = (content: Buffer): string => createHash('sha256').update(content).digest('base64');

type HostFiles = Readonly<{ host: string; file: string; keyFile: string; cert: Buffer; key: Buffer }>;

async function* hostsIn(deps: CertificatesDeps, read: Read): AsyncGenerator<HostFiles> {
  const { options } = deps;
  const { sniDirectory: directory } = options;
  if (directory === '') return;
  const names = await readdir(directory).catch((error: unknown) => {
    throw new CertificateFileError('sniDirectory', directory, reasonOf(error));
  });
  const present = new Set(names);
  for (const name of names) {
    const meant = name.replace(/\.(?:crt|cer|cert|pem)(?:\.txt)?$/i, '.crt');
    // Other files, such as ca.pem, are not meant for the server.
    if (present.has(meant) || !/^.+\..+\.crt$/.test(meant)) continue;
    warn(deps, { key: 'sniDirectory', file: join(directory, name) }, `it must have the name ${meant}`);
  }
  for (const name of names.filter((each) => each.endsWith('.crt')).sort()) {
    const file = join(directory, name);
    const keyFile = file.replace(/\.crt$/, '.key');
    const cert = await read('sniDirectory', file);
    const key = await read('sniDirectory', keyFile);
    yield { host: name.slice(0, -'.crt'.length).toLowerCase(), file, keyFile, cert, key };
  }
}

async function contentOf(key: Key, file: string, { keyPassphrase }: TlsOptions): Promise<Buffer> {
  try {
    return await pemFile(file, keyPassphrase);
  } catch (error) {
    throw new CertificateFileError(key, file, reasonOf(error));
  }
}

function parseCertificates(key: Key, file: string, content: Buffer): CertificateList {
  try {
    return certificatesIn(content);
  } catch (error) {
    throw new CertificateFileError(key, file, reasonOf(error));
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

type KeyFileRef = Readonly<{ key: Key; file: string; certificate: LoadedFile }>;

function contextOf(
  deps: CertificatesDeps,
  { key, file, certificate }: KeyFileRef,
  options: SecureContextOptions,
): SecureContext {
  let context: SecureContext;
  try {
    context = createSecureContext(options);
  } catch (error) {
    const why = certificate.why ?? (isMismatch(error) ? whyNotFirst(certificate.certificates) : null);
    if (why !== null) throw new CertificateFileError(certificate.key, certificate.file, why);
    throw new CertificateFileError(key, file, whyNot(error, options));
  }
  // OpenSSL compares key and certificate only if both are of the same kind, for example RSA.
  certificate.hasOtherKey = !isKeyOf(certificate.certificates[0], options);
  if (certificate.hasOtherKey) refuse(deps, { key, file }, OTHER_KEY, ', so TLS clients are refused');
  return context;
}

type FileRef = Readonly<{ key: Key; file: string }>;

/** Refuses the file, or only warns while the server starts. */
function refuse(deps: CertificatesDeps, ref: FileRef, why: string, consequence = ''): void {
  if (deps.isStart !== true) throw new CertificateFileError(ref.key, ref.file, why);
  warn(deps, ref, `${why}${consequence}`);
}

function warn(deps: CertificatesDeps, { key, file }: FileRef, why: string): void {
  const text = netErrors.LS_TLS_FILE(`${sectionOf(deps)}.${key}`, file, why);
  deps.log.write({ level: 'warn', code: 'LS_TLS_FILE', text });
}

const OTHER_KEY = 'the key does not belong to the certificate';

const isKeyOf = (certificate: X509Certificate, { key, passphrase }: SecureContextOptions): boolean =>
  certificate.checkPrivateKey(createPrivateKey({ key: key as Buffer, passphrase }));

const isMismatch = (error: unknown): boolean => errorCode(error) === 'ERR_OSSL_X509_KEY_VALUES_MISMATCH';

/** Explains the OpenSSL errors that operators run into. */
function whyNot(error: unknown, { key, passphrase }: SecureContextOptions): string {
  if (isWrongPassphrase(key as Buffer, passphrase)) return `${WRONG_PASSPHRASE} (keyPassphrase beside it)`;
  const code = errorCode(error);
  switch (code) {
    case 'ERR_OSSL_X509_KEY_VALUES_MISMATCH':
      return OTHER_KEY;
    case 'ERR_OSSL_UNSUPPORTED':
      return 'it contains no private key (PEM)';
    default:
      return code ?? String(error);
  }
}

/** `why`: a problem with the file that does not stop a server from starting; null if there is none. */
type LoadedFile = FileRef &
  Readonly<{ certificates: CertificateList; why: string | null }> & { hasOtherKey?: boolean };

/**
 * The first certificate in each file is the subject; the others have signed it. In `clientCaFile`, each is a
 * subject.
 */
const subjectsOf = ({ key, certificates }: LoadedFile): readonly X509Certificate[] =>
  key === 'clientCaFile' ? certificates : certificates.slice(0, 1);

const expiriesOf = (loaded: LoadedFile): CertificateExpiry[] =>
  subjectsOf(loaded).map(({ subject, validTo }) => ({
    file: loaded.file,
    name: subject.split('\n').join(', '),
    until: Date.parse(validTo),
  }));

/** Clients need a certificate and its issuer, but only one of the authorities for their own. */
function validityOf({ key, file, certificates, hasOtherKey = false }: LoadedFile): Validity {
  const isAny = key === 'clientCaFile';
  const needed = isAny ? certificates : chainOf(certificates).slice(0, 2);
  const starts = needed.map(({ validFrom }) => Date.parse(validFrom));
  const ends = needed.map(({ validTo }) => Date.parse(validTo));
  return isAny
    ? { file, from: Math.min(...starts), until: Math.max(...ends), hasOtherKey }
    : { file, from: Math.max(...starts), until: Math.min(...ends), hasOtherKey };
}

function logFile(deps: CertificatesDeps, loaded: LoadedFile): void {
  const { clock, log } = deps;
  const { key, file, certificates } = loaded;
  const where = `${sectionOf(deps)}.${key}`;
  for (const why of missing(key, certificates))
    log.write({ level: 'warn', code: 'LS_TLS_CHAIN', text: netErrors.LS_TLS_CHAIN(where, file, why) });
  for (const { subject, validFrom, validTo } of subjectsOf(loaded)) {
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
      const text = netErrors.LS_TLS_TIME(where, file, why);
      log.write({ level: 'warn', code: 'LS_TLS_TIME', text });
    } else if (key !== 'clientCaFile') {
      const name = subject.split('\n').join(', ');
      log.write({ level: 'info', text: `TLS certificate in use: ${name}, valid until ${until} (${file})` });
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
class CertificateFileError extends Error {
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
