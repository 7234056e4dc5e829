/**
 * Certificate files as authorities deliver them: in any encoding and order, or with small errors. Source: RFC
 * 7468, RFC 8446 §4.4.2.
 *
 * @module-tag integration
 */
import { execFileSync } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { errorCode, type LogLine } from '../../../src/base/index.ts';
import { Certificates, type TlsOptions } from '../../../src/io/net/index.ts';
import { SystemClock } from '../../../src/io/system/index.ts';
import { NO_TLS } from './listener-fixture.ts';

/** `root` signs `issuing`, which signs `server`. Each has its key. */
class Plant {
  readonly #directory = mkdtempSync(join(tmpdir(), 'lockstep-pem-'));

  constructor() {
    onTestFinished(() => rmSync(this.#directory, { recursive: true }));
    this.#sign('root', 'root', 'basicConstraints=critical,CA:true');
    this.#sign('issuing', 'root', 'basicConstraints=critical,CA:true');
    this.#sign('server', 'issuing', 'authorityInfoAccess=caIssuers;URI:http://ca.example/i.crt');
  }

  pem(...names: readonly string[]): string {
    return names.map((name) => readFileSync(this.#path(`${name}.crt`), 'utf8')).join('');
  }

  key(): string {
    return readFileSync(this.#path('server.key'), 'utf8');
  }

  openssl(...words: readonly string[]): void {
    execFileSync('openssl', words, { cwd: this.#directory, stdio: 'pipe' });
  }

  bytes(name: string): Buffer {
    return readFileSync(this.#path(name));
  }

  /** Returns the certificates that a server would send with these files, and its warnings. */
  async read(
    certificate: string | Buffer,
    key: string | Buffer = this.key(),
    more: Partial<TlsOptions> = {},
    isStart = false,
  ) {
    const [certificateFile, keyFile] = [this.#put('used.crt', certificate), this.#put('used.key', key)];
    const lines: LogLine[] = [];
    const options = { ...NO_TLS, certificateFile, keyFile, ...more };
    const { current } = await Certificates.read({
      options,
      clock: new SystemClock(),
      log: { write: (line) => lines.push(line) },
      isStart,
    });
    const shown = String(current.usual.cert).match(/-----BEGIN[^-]+-----[^-]+-----END[^-]+-----/g);
    return {
      shown: (shown ?? []).map((block) => `${block}\n`).join(''),
      warnings: lines
        .filter(({ level }) => level === 'warn')
        .map(({ text }) => text.replaceAll(this.#directory, '')),
    };
  }

  #put(name: string, content: string | Buffer): string {
    writeFileSync(this.#path(name), content);
    return this.#path(name);
  }

  put = (name: string, content: string | Buffer): string => this.#put(name, content);

  #path(name: string): string {
    return join(this.#directory, name);
  }

  #sign(name: string, by: string, extension: string): void {
    this.#put('extension', `${extension}\n`);
    const curve = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256'];
    this.openssl(
      'req',
      ...curve,
      '-nodes',
      '-subj',
      `/CN=Plant ${name}`,
      '-keyout',
      `${name}.key`,
      '-out',
      'csr',
    );
    const signer =
      name === by
        ? ['-signkey', `${name}.key`]
        : ['-CA', `${by}.crt`, '-CAkey', `${by}.key`, '-CAcreateserial'];
    this.openssl(
      'x509',
      '-req',
      '-in',
      'csr',
      ...signer,
      '-extfile',
      'extension',
      '-days',
      '30',
      '-out',
      `${name}.crt`,
    );
  }
}

test('a certificate is taken in any encoding, and as binary; so is a key', async () => {
  const plant = new Plant();
  const whole = plant.pem('server', 'issuing');
  plant.openssl('x509', '-in', 'server.crt', '-outform', 'der', '-out', 'server.der');
  plant.openssl('pkcs8', '-topk8', '-nocrypt', '-in', 'server.key', '-outform', 'der', '-out', 'key.der');
  for (const content of [
    whole,
    `\ufeff${whole}`,
    Buffer.from(`\ufeff${whole}`, 'utf16le'),
    whole.replaceAll('\n', '\r\n'),
    Buffer.from(`subject=O = M\xfcller\n${whole}`, 'latin1'),
  ])
    expect((await plant.read(content)).shown.replaceAll('\r', '')).toBe(whole);
  expect((await plant.read(plant.bytes('server.der'), plant.bytes('key.der'))).shown).toBe(
    plant.pem('server'),
  );
  expect((await plant.read(whole, Buffer.from(`\ufeff${plant.key()}`, 'utf16le'))).shown).toBe(whole);
});

/** One of 256 wrong passphrases gives valid padding. OpenSSL then reports the content instead of the decryption. */
function wrongWithValidPadding(key: Buffer, format: 'pem' | 'der'): string {
  for (let n = 0; n < 10_000; n += 1)
    try {
      createPrivateKey({ key, format, type: 'pkcs8', passphrase: `wrong-${n}` });
    } catch (error) {
      if (errorCode(error) !== 'ERR_OSSL_BAD_DECRYPT') return `wrong-${n}`;
    }
  return expect.unreachable('no passphrase gives valid padding');
}

test.each([
  ['pkcs8 -topk8 -iter 1', 'pem'],
  ['pkcs8 -topk8 -iter 1', 'der'],
  ['pkey -traditional -aes256', 'pem'],
] as const)('each wrong passphrase is named as the cause: openssl %s, as %s', async (command, format) => {
  const plant = new Plant();
  plant.openssl(...`${command} -in server.key -passout pass:right -outform ${format} -out locked`.split(' '));
  const [whole, key] = [plant.pem('server', 'issuing'), plant.bytes('locked')];
  expect((await plant.read(whole, key, { keyPassphrase: 'right' })).shown).toBe(whole);
  for (const keyPassphrase of ['', 'wrong', wrongWithValidPadding(key, format)])
    await expect(plant.read(whole, key, { keyPassphrase })).rejects.toThrow(
      'the passphrase is missing or wrong',
    );
  await expect(plant.read(plant.pem('root'), key, { keyPassphrase: 'right' })).rejects.toThrow(
    'does not belong',
  );
});

test('a binary PKCS #7 file is not taken for an encrypted key', async () => {
  const plant = new Plant();
  plant.openssl('crl2pkcs7', '-nocrl', '-certfile', 'server.crt', '-outform', 'der', '-out', 'server.p7b');
  await expect(plant.read(plant.bytes('server.p7b'))).rejects.toThrow('neither a certificate nor a key');
});

test('blocks that were joined without a line end, or indented in a YAML file, are read', async () => {
  const plant = new Plant();
  const whole = plant.pem('server', 'issuing');
  const joined = `${plant.pem('server').trimEnd()}${plant.pem('issuing')}`;
  expect((await plant.read(joined, plant.key().replace(/^/gm, '    '))).shown).toBe(whole);
});

test('a key of another kind is refused by a check and a reload, and is a warning at the start', async () => {
  const plant = new Plant();
  plant.openssl('genrsa', '-out', 'rsa.key', '2048');
  const [whole, rsa] = [plant.pem('server', 'issuing'), plant.bytes('rsa.key')];
  await expect(plant.read(whole, rsa)).rejects.toThrow(
    /^tls\.keyFile: .*used\.key can't be used: the key does not belong to the certificate/,
  );
  const { warnings } = await plant.read(whole, rsa, {}, true);
  expect(warnings).toEqual([expect.stringMatching(/the key does not belong to the certificate/)]);
});

test('of several certificates a damaged one is named by a check and a reload, and is a warning at the start', async () => {
  const plant = new Plant();
  plant.openssl('x509', '-in', 'root.crt', '-outform', 'der', '-out', 'root.der');
  const [issuing, root] = [plant.pem('issuing'), plant.pem('root')];
  const cases = [
    [`${issuing}${root.replace('-----BEGIN', '----BEGIN')}`, 2],
    [`${issuing}${root.replaceAll('-----', '–––––')}`, 2],
    [`${issuing.slice(0, 300)}\n${root}`, 1],
    [Buffer.concat([Buffer.from(issuing), plant.bytes('root.der')]), 2],
  ] as const;
  for (const [content, number] of cases) {
    const clients = {
      clientCertificates: 'required',
      clientCaFile: plant.put('clients.crt', content),
    } as const;
    const why = `clients.crt can't be used: certificate ${number} in it is corrupt`;
    const whole = plant.pem('server', 'issuing');
    await expect(plant.read(whole, plant.key(), clients)).rejects.toThrow(why);
    const { warnings } = await plant.read(whole, plant.key(), clients, true);
    expect(warnings[0]).toContain(why);
  }
  await expect(plant.read(`${plant.pem('server')}${issuing.slice(0, 300)}`)).rejects.toThrow(
    "used.crt can't be used: certificate 2 in it is corrupt",
  );
  const text = `# Zertifikat f\xfcr BEGIN CERTIFICATE\nsubject=x\n${plant.pem('server', 'issuing')}`;
  expect((await plant.read(Buffer.from(text, 'latin1'))).warnings).toEqual([]);
});

test('certificates of further hosts under a name that is not looked for are named', async () => {
  const plant = new Plant();
  const sniDirectory = plant.put('sni', '');
  rmSync(sniDirectory);
  mkdirSync(sniDirectory);
  const names = ['a.example.org.pem', 'b.example.org.crt.txt', 'c.example.org.CRT', 'ca.pem', 'README'];
  const right = ['d.example.org.crt', 'd.example.org.pem', 'd.example.org.key'];
  for (const name of [...names, ...right])
    writeFileSync(
      join(sniDirectory, name),
      name.endsWith('.key') ? plant.key() : plant.pem('server', 'issuing'),
    );
  const { warnings } = await plant.read(plant.pem('server', 'issuing'), plant.key(), { sniDirectory });
  expect(warnings.map((text) => /\/sni\/(.*)\. Correct the file/.exec(text)?.[1]).sort()).toEqual([
    "a.example.org.pem can't be used: it must have the name a.example.org.crt",
    "b.example.org.crt.txt can't be used: it must have the name b.example.org.crt",
    "c.example.org.CRT can't be used: it must have the name c.example.org.crt",
  ]);
});

test('each certificate follows the one that it has signed; that of the server must come first', async () => {
  const plant = new Plant();
  const right = plant.pem('server', 'issuing', 'root');
  expect(await plant.read(right)).toEqual({ shown: right, warnings: [] });
  expect(await plant.read(plant.pem('server', 'root', 'issuing'))).toEqual({ shown: right, warnings: [] });
  await expect(plant.read(plant.pem('issuing', 'server'))).rejects.toThrow(
    /^tls\.certificateFile: .*used\.crt can't be used: its first certificate is the issuer's; put the server's own certificate first/,
  );
});

test('an issuer that is missing is named, where clients can hardly know it', async () => {
  const plant = new Plant();
  const warning =
    "tls.certificateFile: /used.crt does not contain the certificate of CN=Plant issuing, which signed it. Clients that don't have that certificate refuse this server. Append it to the file (with certbot, use fullchain.pem)";
  expect((await plant.read(plant.pem('server'))).warnings).toEqual([warning]);
  expect((await plant.read(plant.pem('server', 'root'))).warnings).toEqual([warning]);
  expect((await plant.read(plant.pem('server', 'issuing'))).warnings).toEqual([]);
  const clients = (...names: readonly string[]) =>
    plant.read(plant.pem('server', 'issuing'), plant.key(), {
      clientCertificates: 'required',
      clientCaFile: plant.put('clients.crt', plant.pem(...names)),
    });
  expect((await clients('issuing')).warnings).toEqual([
    'tls.clientCaFile: /clients.crt does not contain the certificate of CN=Plant root, which signed that of CN=Plant issuing. Add it; until then, clients with certificates from CN=Plant issuing are refused',
  ]);
  expect((await clients('issuing', 'root')).warnings).toEqual([]);
});

test('what is something else is called by its name, with the command that helps', async () => {
  const plant = new Plant();
  plant.openssl('crl2pkcs7', '-nocrl', '-certfile', 'server.crt', '-out', 'server.p7b');
  plant.openssl(
    'pkcs12',
    '-export',
    '-in',
    'server.crt',
    '-inkey',
    'server.key',
    '-passout',
    'pass:x',
    '-out',
    'server.p12',
  );
  await expect(plant.read(plant.key(), plant.pem('server'))).rejects.toThrow(
    'Check that certificate and key are not swapped',
  );
  await expect(plant.read(plant.bytes('csr'))).rejects.toThrow(
    'a certificate request. Use the certificate that the authority issued',
  );
  await expect(plant.read(plant.bytes('server.p7b'))).rejects.toThrow('openssl pkcs7 -print_certs');
  await expect(plant.read(plant.bytes('server.p12'))).rejects.toThrow('openssl pkcs12 -nodes');
  const pipe = plant.put('pipe.txt', '').replace('.txt', '');
  execFileSync('mkfifo', [pipe]);
  await expect(plant.read(plant.pem('server'), plant.key(), { keyFile: pipe })).rejects.toThrow(
    /^tls\.keyFile: .*it is a pipe, not a file/,
  );
});
