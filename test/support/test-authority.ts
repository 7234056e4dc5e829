/** Test certificates, in a directory that is removed after the test. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { newAuthority } from '../../src/io/certificates/index.ts';
import {
  extension,
  newKey,
  sequence,
  signCertificate,
  subjectNames,
} from '../../src/io/certificates/x509.ts';

export type IssuedCertificate = Readonly<{
  certificateFile: string;
  keyFile: string;
  cert: Buffer;
  key: Buffer;
}>;

export type CertificateOptions = Readonly<{
  /** The host names and addresses of the certificate, for example `DNS:localhost` or `IP:::1`. */
  names?: readonly string[];
  /** Negative for an expired certificate. */
  days?: number;
  passphrase?: string;
  /** Further common names of the subject. */
  moreNames?: readonly string[];
}>;

export class TestAuthority {
  readonly directory: string;
  readonly certificateFile: string;
  readonly certificate: Buffer;
  readonly #issuer: Readonly<{ issuer: string; signer: string }>;

  private constructor(directory: string, name: string) {
    const { certificate, key } = newAuthority(name);
    this.directory = directory;
    this.certificateFile = join(directory, 'authority.crt');
    this.certificate = Buffer.from(certificate);
    this.#issuer = { issuer: name, signer: key };
    writeFileSync(this.certificateFile, certificate);
  }

  /** Removed at the end of the current test. */
  static create(name = 'Lockstep tests'): TestAuthority {
    const authority = TestAuthority.keep(name);
    onTestFinished(() => authority.remove());
    return authority;
  }

  /** Kept until it is removed explicitly. */
  static keep(name = 'Lockstep tests'): TestAuthority {
    return new TestAuthority(mkdtempSync(join(tmpdir(), 'lockstep-tls-')), name);
  }

  /** The authority's certificate as Windows programs save it: binary, and as UTF-16 text. */
  savedFiles(): string[] {
    const files = {
      'authority.der': new X509Certificate(this.certificate).raw,
      'authority.utf16': Buffer.from(`\ufeff${String(this.certificate)}`, 'utf16le'),
    };
    return Object.entries(files).map(([name, content]) => {
      writeFileSync(join(this.directory, name), content);
      return join(this.directory, name);
    });
  }

  remove(): void {
    rmSync(this.directory, { recursive: true });
  }

  /** Creates a certificate with `commonName`, in `<file>.crt` and `<file>.key`. */
  issue(
    commonName: string,
    certificateOptions: CertificateOptions = {},
    file = commonName,
  ): IssuedCertificate {
    return this.#written(file, commonName, certificateOptions, false);
  }

  selfSigned(commonName: string): IssuedCertificate {
    return this.#written('self-signed', commonName, {}, true);
  }

  /** For servers on loopback. */
  issueLocal(commonName = 'localhost', more: CertificateOptions = {}): IssuedCertificate {
    return this.issue(commonName, { names: ['DNS:localhost', 'IP:127.0.0.1', 'IP:::1'], ...more });
  }

  #written(
    file: string,
    commonName: string,
    certificateOptions: CertificateOptions,
    isSelfSigned: boolean,
  ): IssuedCertificate {
    const { names = [], days = 30, passphrase, moreNames = [] } = certificateOptions;
    const { key: plain, publicKey } = newKey();
    const hosts = names.map((name) => name.replace(/^(DNS|IP):/, ''));
    const cert = signCertificate({
      ...(isSelfSigned ? { issuer: commonName, signer: plain } : this.#issuer),
      subject: [commonName, ...moreNames],
      extensions: [
        extension('basicConstraints', sequence()),
        ...(hosts.length > 0 ? [subjectNames(hosts)] : []),
      ],
      days,
      publicKey,
    });
    const key =
      passphrase === undefined
        ? plain
        : createPrivateKey(plain).export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase });
    const [certificateFile, keyFile] = [
      join(this.directory, `${file}.crt`),
      join(this.directory, `${file}.key`),
    ];
    writeFileSync(certificateFile, cert);
    writeFileSync(keyFile, key, { mode: 0o600 });
    return { certificateFile, keyFile, cert: Buffer.from(cert), key: Buffer.from(key) };
  }
}
