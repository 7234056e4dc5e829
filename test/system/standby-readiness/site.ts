/**
 * A real pair that uses every kind of file, host and program. The standby has its own view of the files, of the names
 * of hosts and of the users. Needs root.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer as createTlsServer } from 'node:tls';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import mqtt from 'mqtt';
import { expect, onTestFinished } from 'vitest';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { openProblems, pairVerdict } from '../../../src/core/verdict/index.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { freshPair } from '../../support/processes/traffic.ts';
import { TestAuthority, type CertificateOptions } from '../../support/test-authority.ts';

const HOSTS = [
  'localhost',
  'gateway.test',
  'router.test',
  'witness.test',
  'db.test',
  'mail.test',
  'far.test',
  'near.test',
];

export class Site {
  readonly pair: PairUnderTest;
  readonly authority = TestAuthority.create();
  readonly stranger = TestAuthority.create('Stranger');

  private constructor(pair: PairUnderTest) {
    this.pair = pair;
  }

  static async create(): Promise<Site> {
    const site = new Site(await freshPair());
    site.write('hosts', HOSTS.map((name) => `127.0.0.1 ${name}\n`).join(''));
    site.write('nsswitch.conf', 'passwd: files\ngroup: files\nhosts: files\n');
    site.write('passwd', `${readFileSync('/etc/passwd', 'utf8')}clerk:x:4711:65534::/:/bin/sh\n`);
    return site;
  }

  /** The path that both servers use. */
  file(name: string): string {
    return join(this.pair.home, 'files', name);
  }

  /** Where that file of the standby really is. */
  ofStandby(name: string): string {
    return join(this.pair.home, 'files-of-standby', name);
  }

  /** Call this before `start`. Returns the path for the profile. */
  write(name: string, content: string | Buffer): string {
    mkdirSync(dirname(this.file(name)), { recursive: true });
    writeFileSync(this.file(name), content, { mode: 0o700 });
    return this.file(name);
  }

  /** Returns the keys for the profile. */
  certificate(name: string, options: CertificateOptions = {}) {
    const { cert, key } = this.authority.issueLocal(name.replace('/', ' '), { days: 400, ...options });
    return { certificateFile: this.write(`${name}.crt`, cert), keyFile: this.write(`${name}.key`, key) };
  }

  forgetHost(name: string): void {
    const hosts = readFileSync(this.ofStandby('hosts'), 'utf8');
    writeFileSync(this.ofStandby('hosts'), hosts.replace(`127.0.0.1 ${name}\n`, ''));
  }

  /** Another system that accepts TLS and then says nothing. Returns its port. */
  async otherSystem(): Promise<number> {
    const server = createTlsServer(
      this.authority.issue('far', { names: ['near.test', 'far.test'] }),
      (socket) => socket.on('error', () => undefined).unref(),
    );
    await new Promise<void>((settle) => server.listen(0, '127.0.0.1', settle));
    onTestFinished(() => void server.close());
    return (server.address() as AddressInfo).port;
  }

  /** Starts the primary as the active server, and waits until the pair has no problem but the `expected` ones. */
  async start(settings: Readonly<Record<string, unknown>>, expected = /^$/): Promise<void> {
    cpSync(this.file(''), this.ofStandby(''), { recursive: true });
    for (const server of SERVERS) {
      const mounts = [
        ...(server === 'secondary' ? [`${this.ofStandby('')} ${this.file('')}`] : []),
        ...['hosts', 'nsswitch.conf', 'passwd'].map((name) => `${this.file(name)} /etc/${name}`),
      ];
      const script = `${mounts.map((paths) => `mount --bind ${paths}; `).join('')}exec "$@"`;
      this.pair.hosts[server] = {
        ...this.pair.hosts[server],
        command: ['unshare', '--mount', 'sh', '-ec', script, 'sh'],
      };
      this.pair.serverSettings[server].unshift(
        ...Object.entries(settings).map(
          ([key, value]) => `${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
        ),
      );
    }
    expect((await this.pair.startBoth()).active).toBe('primary');
    await this.expectOnly(expected);
  }

  expectOnly(expected: RegExp): Promise<void> {
    return expect
      .poll(async () => (await this.problems()).filter((line) => !expected.test(line)))
      .toEqual([]);
  }

  /** Runs a shell script with the standby's mounts. */
  onStandby(script: string): void {
    execFileSync('nsenter', [
      '--target',
      String(this.pair.server('secondary').pid),
      '--mount',
      'sh',
      '-ec',
      script,
    ]);
  }

  async restartStandby(meanwhile: () => void): Promise<void> {
    this.pair.server('secondary').kill('SIGTERM');
    await this.pair.server('secondary').ended;
    meanwhile();
    this.pair.start('secondary');
  }

  reload(server: ServerName): Promise<unknown> {
    return this.pair.client(server).post('/reload', { why: 'a test' });
  }

  switchover(anyway = false): Promise<unknown> {
    return this.pair.client('primary').post('/switchover', { why: 'a test', anyway });
  }

  /** A client of the secondary gets its own message, once that server is active. */
  async expectClient(protocol: 'mqtt' | 'mqtts'): Promise<void> {
    await expect.poll(() => this.pair.state('secondary')).toMatch(/^(ACTIVE|STANDALONE)/);
    const client = await mqtt.connectAsync({
      ...{ protocol, host: '127.0.0.1', port: this.pair.ports.secondary[protocol] },
      ...{ ca: this.authority.certificate, servername: 'localhost', reconnectPeriod: 100 },
    });
    onTestFinished(() => client.endAsync(true));
    const received = new Promise((settle) => client.once('message', (_, payload) => settle(String(payload))));
    await client.subscribeAsync('echo', { qos: 1 });
    await client.publishAsync('echo', 'after the takeover', { qos: 1 });
    expect(await received).toBe('after the takeover');
  }

  /** One line for each problem, with its causes. */
  async problems(): Promise<string[]> {
    const both = {
      primary: await this.pair.status('primary'),
      secondary: await this.pair.status('secondary'),
    };
    const { problems } = openProblems({ ...both, verdict: pairVerdict(both) }, Date.now());
    return problems.map(({ subject, causes = [], text }) => `${subject} [${causes.join()}] ${text}`);
  }

  expectProblem(pattern: RegExp, key: string): Promise<void> {
    return expect.poll(async () => (await this.problems()).join('\n'), { message: key }).toMatch(pattern);
  }
}
