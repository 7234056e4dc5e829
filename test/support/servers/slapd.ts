/** Debian's OpenLDAP server on loopback, with TLS and a password policy. It ends with the test. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Attribute, Change, Client } from 'ldapts';
import { onTestFinished, vi } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { scratchDirectory } from '../scratch-directory.ts';
import { TestAuthority, type CertificateOptions } from '../test-authority.ts';

const env = { PATH: `${process.env['PATH']}:/usr/sbin` };
export const hasSlapd = spawnSync('slapd', ['-VV'], { env }).error === undefined;

export const BASE = 'dc=corp,dc=example';
export const userDn = (name: string): string => `uid=${name},ou=people,${BASE}`;
export const groupDn = (name: string): string => `cn=${name},ou=groups,${BASE}`;
export const passwordOf = (name: string): string => `the secret of ${name}`;
const ADMIN = `cn=admin,${BASE}`;
const SERVICE = `cn=lockstep,${BASE}`;

type Attributes = Record<string, string | string[]>;

export type SlapdOptions = Readonly<{
  authority?: TestAuthority;
  certificate?: CertificateOptions;
  /** Lines for the database in slapd.conf, before its access rules. */
  lines?: readonly string[];
}>;

export class Slapd {
  readonly authority: TestAuthority;
  readonly urls: Readonly<{ ldap: string; ldaps: string }>;
  /** Its log, with a line for each request. */
  readonly lines: string[] = [];
  readonly #home: string;
  #process: ChildProcess | null = null;

  private constructor(home: string, port: number, authority: TestAuthority) {
    this.#home = home;
    this.authority = authority;
    this.urls = { ldap: `ldap://127.0.0.1:${port}`, ldaps: `ldaps://127.0.0.1:${port + 1}` };
  }

  /** Has the accounts ann and bob. ann is in the group orders, which is in staff. */
  static async create(options: SlapdOptions = {}): Promise<Slapd> {
    const home = await scratchDirectory('slapd');
    const slapd = new Slapd(home, await freePorts(2), options.authority ?? TestAuthority.create());
    onTestFinished(() => slapd.stop());
    await mkdir(join(home, 'data'));
    await writeFile(slapd.settings.passwordFile, `${passwordOf('lockstep')}\r\n`, { mode: 0o600 });
    await slapd.start(options);
    await slapd.add(BASE, { objectClass: 'domain' });
    for (const unit of ['people', 'groups'])
      await slapd.add(`ou=${unit},${BASE}`, { objectClass: 'organizationalUnit' });
    await slapd.add(SERVICE, { objectClass: 'person', sn: 'service', userPassword: passwordOf('lockstep') });
    for (const name of ['ann', 'bob']) await slapd.addUser(name);
    await slapd.addGroup('orders', [userDn('ann')]);
    await slapd.addGroup('staff', [groupDn('orders')]);
    return slapd;
  }

  /** The section `ldap` of a profile. */
  get settings() {
    return {
      servers: [this.urls.ldaps],
      caFile: this.authority.certificateFile,
      bindDn: SERVICE,
      passwordFile: join(this.#home, 'password'),
      base: `ou=people,${BASE}`,
    };
  }

  /** The same for `--set`. */
  get sets(): string[] {
    return Object.entries(this.settings).map(([key, value]) => `ldap.${key}=${String(value)}`);
  }

  async start({ certificate, lines = [] }: SlapdOptions = {}): Promise<void> {
    const { certificateFile, keyFile } = this.authority.issueLocal('slapd', certificate);
    const file = join(this.#home, 'slapd.conf');
    const configuration = [
      ...['core', 'cosine', 'nis', 'inetorgperson', 'dyngroup'].map(
        (name) => `include /etc/ldap/schema/${name}.schema`,
      ),
      ...['back_mdb', 'ppolicy', 'memberof', 'dynlist'].map((name) => `moduleload ${name}`),
      `TLSCertificateFile ${certificateFile}`,
      `TLSCertificateKeyFile ${keyFile}`,
      // Like Active Directory, it accepts any name with an empty password.
      'allow bind_anon_dn',
      ...['database mdb', `suffix ${BASE}`, `directory ${this.#home}/data`, 'dbnosync'],
      ...[`rootdn ${ADMIN}`, 'rootpw admin', ...lines],
      ...['access to attrs=userPassword by * auth', 'access to * by users read', 'overlay ppolicy'],
    ];
    await writeFile(file, `${configuration.join('\n')}\n`);
    const child = spawn('slapd', ['-f', file, '-h', Object.values(this.urls).join(' '), '-d', 'stats'], {
      env,
    });
    this.#process = child;
    createInterface({ input: child.stderr }).on('line', (line) => this.lines.push(line));
    await vi
      .waitFor(() => this.#asAdmin(async () => undefined), { timeout: 20_000, interval: 20 })
      .catch(() => {
        throw new Error(`slapd did not start:\n${this.lines.join('\n')}`);
      });
  }

  async stop(): Promise<void> {
    const child = this.#process;
    if (child?.kill('SIGKILL') === true) await once(child, 'close');
  }

  freeze(): void {
    this.#process?.kill('SIGSTOP');
  }

  thaw(): void {
    this.#process?.kill('SIGCONT');
  }

  add(dn: string, attributes: Attributes): Promise<void> {
    return this.#asAdmin((client) => client.add(dn, attributes));
  }

  addUser(name: string, more: Attributes = {}, dn = userDn(name)): Promise<void> {
    const objectClass = ['inetOrgPerson', 'extensibleObject'];
    return this.add(dn, {
      objectClass,
      uid: name,
      cn: name,
      sn: name,
      userPassword: passwordOf(name),
      ...more,
    });
  }

  addGroup(name: string, member: string[]): Promise<void> {
    return this.add(groupDn(name), { objectClass: 'groupOfNames', member });
  }

  /** Replaces the values of an attribute. */
  set(dn: string, type: string, ...values: string[]): Promise<void> {
    const change = new Change({ operation: 'replace', modification: new Attribute({ type, values }) });
    return this.#asAdmin((client) => client.modify(dn, change));
  }

  remove(dn: string): Promise<void> {
    return this.#asAdmin((client) => client.del(dn));
  }

  async #asAdmin(work: (client: Client) => Promise<void>): Promise<void> {
    const client = new Client({ url: this.urls.ldap });
    try {
      await client.bind(ADMIN, 'admin');
      await work(client);
    } finally {
      await client.unbind();
    }
  }
}
