/** A real pair with all protocols. Each server has a control group of its own, and is watched for its memory and its end. */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { JMS_PROTOCOLS, SERVERS, type AlarmStep, type ServerName } from '../../src/base/index.ts';
import { newAuthority, serverCertificate } from '../../src/io/certificates/index.ts';
import { freePorts } from '../../test/support/free-ports.ts';
import { PairUnderTest, type ServerUnderTest } from '../../test/support/processes/pair.ts';
import { memoryLimit } from '../bench/memory-limit.ts';

const LISTENERS = ['mqtt', ...JMS_PROTOCOLS].flatMap((protocol) => [protocol, `${protocol}s`]);
/** A busy machine must cause no failover. */
const TIMEOUTS = Object.entries({
  ...{ peerTimeout: 60, ackTimeout: 60, ackDelayMax: 120, diskTimeout: 90 },
  ...{ keeperTimeout: 40, shrinkTimeout: 120, claimTimeout: 60, handoverTimeout: 60 },
}).map(([key, seconds]) => `timing.${key}=${seconds} s`);
const MIB = 1024 * 1024;

const authority = newAuthority('workloads');
export const TRUST = createSecureContext({ ca: authority.certificate });

/** `programs`: for a server of another release. */
export type PairOptions = Readonly<{
  memoryMib: number;
  sets: readonly string[];
  programs?: Partial<Record<ServerName, string>>;
}>;

/** Returns 0 if the file or the number is missing. */
function numberIn(file: string, pattern: RegExp): number {
  try {
    return Number(pattern.exec(readFileSync(file, 'utf8'))?.[1] ?? 0);
  } catch {
    return 0;
  }
}

export class LimitedPair {
  readonly pair: PairUnderTest;
  /** Without the files in the system's cache. */
  readonly peakMib = { primary: 0, secondary: 0 };
  /** How servers have ended, unless that was planned. */
  readonly ends: string[] = [];
  active: ServerName = 'primary';
  readonly #firstPort: number;
  readonly #closings: (() => unknown)[] = [];
  readonly #planned = new Set<ServerUnderTest>();
  readonly #sampler = setInterval(() => this.#sample(), 50);
  #isClosed = false;

  private constructor(pair: PairUnderTest, firstPort: number, { memoryMib, sets, programs }: PairOptions) {
    this.pair = pair;
    this.#firstPort = firstPort;
    const { certificate, key } = serverCertificate(authority, 'both', ['127.0.0.1']);
    const [certificateFile, keyFile] = [join(pair.home, 'server.crt'), join(pair.home, 'server.key')];
    writeFileSync(certificateFile, certificate);
    writeFileSync(keyFile, key, { mode: 0o600 });
    for (const name of SERVERS) {
      const command = memoryLimit({ closeLater: (close) => this.#closings.push(close) }, memoryMib);
      const main = programs?.[name] ?? pair.hosts[name].main;
      pair.hosts[name] = { ...pair.hosts[name], main, command, environment: { LOCKSTEP_WARM_UP: 'no' } };
      pair.serverSettings[name].push(
        ...LISTENERS.flatMap((kind) => [
          `listeners.${kind}.enabled=true`,
          `listeners.${kind}.port=${this.port(kind, name)}`,
        ]),
        ...[`tls.certificateFile=${certificateFile}`, `tls.keyFile=${keyFile}`, ...sets],
      );
      this.#start(name);
    }
  }

  /** Does not wait for the servers. */
  static async start(options: PairOptions): Promise<LimitedPair> {
    return new LimitedPair(
      await PairUnderTest.create(TIMEOUTS),
      await freePorts(2 * LISTENERS.length),
      options,
    );
  }

  /** The highest step of the memory alarm that a server has reached. */
  get alarm(): AlarmStep {
    const log = this.pair.transcript();
    return log.includes('LS_MEMORY_DISCONNECTED')
      ? 'disconnecting'
      : log.includes('LS_MEMORY_ALARM')
        ? 'pausing'
        : 'off';
  }

  port(listener: string, name: ServerName): number {
    return this.#firstPort + 2 * LISTENERS.indexOf(listener) + SERVERS.indexOf(name);
  }

  /** Returns true if one server is active and the other can take over. */
  async isProtected(): Promise<boolean> {
    const states = await Promise.all(SERVERS.map((name) => this.pair.state(name)));
    const active = SERVERS[states.indexOf('ACTIVE')];
    this.active = active ?? this.active;
    return active !== undefined && states.includes('PASSIVE');
  }

  async takeOver(kind: 'kill' | 'switchover'): Promise<void> {
    if (kind === 'switchover') {
      const result = await this.pair.client(this.active).post('/switchover', { why: 'a workload' });
      if (result.kind !== 'done') throw new Error(`the switchover was refused: ${result.why}`);
      return;
    }
    const server = this.pair.server(this.active);
    this.#planned.add(server);
    server.kill('SIGKILL');
    await server.ended;
    if (!this.#isClosed) this.#start(server.name);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#sampler);
    await this.pair.close();
    for (const close of this.#closings) await close();
  }

  #start(name: ServerName): void {
    const server = this.pair.start(name);
    void server.ended.then((end) => {
      if (this.#isClosed || this.#planned.has(server)) return;
      this.ends.push(`the ${name} ${this.#causeOf(server, end)}`);
    });
  }

  #causeOf({ name, lines }: ServerUnderTest, end: number | string): string {
    if (lines.some((line) => line.includes('heap out of memory'))) return 'reached the limit of its heap';
    const kills = numberIn(this.#groupFile(name, 'memory.oom_control'), /^oom_kill (\d+)/m);
    return kills > 0 ? 'was killed by the kernel for lack of memory' : `ended with ${end}`;
  }

  /** Only version 1 of cgroups has these files. */
  #groupFile(name: ServerName, file: string): string {
    return join(dirname(this.pair.hosts[name].command.at(-1) ?? ''), file);
  }

  #sample(): void {
    for (const name of SERVERS) {
      const bytes =
        numberIn(this.#groupFile(name, 'memory.stat'), /^total_rss (\d+)/m) ||
        1024 * numberIn(`/proc/${this.pair.server(name).pid}/status`, /^RssAnon:\s*(\d+)/m);
      this.peakMib[name] = Math.max(this.peakMib[name], Math.round(bytes / MIB));
    }
  }
}
