/** A pair with the timeouts that users have, on a slow line, and what the tests of such a pair share. */
import { expect, onTestFinished } from 'vitest';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { checkDelivery, connected, Publisher, Subscriber } from '../clients/mqtt-js.ts';
import { SlowLine, type LineSettings } from '../machines/slow-line.ts';
import type { DoctorReport } from '../../../src/reports/index.ts';
import { filesOfStore, shippedTimeouts, type PairUnderTest } from './pair.ts';
import { LAST_RELEASE, releasedProgram } from './releases.ts';
import { freshPair } from './traffic.ts';

export const isRoot = process.getuid?.() === 0;
export const MIB = 1024 * 1024;

type SlowPairOptions = LineSettings &
  Readonly<{ timeouts?: 'default' | 'short'; sets?: readonly string[]; mtu?: number }>;

/** The servers are not started. After their first start, the primary is active. */
export async function slowPair({ timeouts = 'default', sets = [], mtu, ...settings }: SlowPairOptions) {
  const pair = await freshPair([...shippedTimeouts(timeouts), 'backchannel.dialInterval=250', ...sets]);
  return { pair, line: await SlowLine.between(pair, settings, mtu) };
}

/** Returns false if this clone does not have the last release. */
export async function useLastRelease(pair: PairUnderTest, name: ServerName): Promise<boolean> {
  const main = await releasedProgram(LAST_RELEASE);
  if (main !== null) pair.hosts[name] = { ...pair.hosts[name], main };
  return main !== null;
}

/** Returns a check that neither server has changed its state or lost the other one since this call. */
export function watchStates(pair: PairUnderTest): () => void {
  const marks = SERVERS.map((name) => pair.server(name)).map(({ lines }) => ({ lines, from: lines.length }));
  return () =>
    expect(
      marks
        .flatMap(({ lines, from }) => lines.slice(from))
        // A server may hear late of the other's last step into these two states. Any new change passes through another.
        .filter((line) => /Server (switched to (?!ACTIVE |PASSIVE )|is DEAD)/.test(line)),
    ).toEqual([]);
}

/** Runs `lockstep doctor`, and returns its report and its finding about the line. */
export async function examine(line: SlowLine, on: ServerName) {
  const { code, output } = await line.run('doctor --json --on', on);
  const report = JSON.parse(output) as DoctorReport;
  return { code, report, finding: report.findings.find(({ check }) => check === 'line') };
}

/** Messages for a subscriber that is away: ten small ones per second, and those that the test adds. */
export class Backlog {
  readonly small: Publisher;
  readonly large: Publisher;
  readonly #pair: PairUnderTest;
  readonly #needs: 'full' | 'delta' | 'nothing';

  private constructor(pair: PairUnderTest, needs: 'full' | 'delta' | 'nothing') {
    this.#pair = pair;
    this.#needs = needs;
    this.small = new Publisher(pair, 'small');
    this.large = new Publisher(pair, 'large');
    for (const publisher of [this.small, this.large]) onTestFinished(() => publisher.end());
  }

  /** Starts the pair. `needs`: the synchronisation that the secondary will need; until then, it is not running. */
  static async start(pair: PairUnderTest, needs: 'full' | 'delta' | 'nothing' = 'nothing'): Promise<Backlog> {
    if (needs === 'full') {
      pair.serverSettings.primary.push(
        'journal.segmentSize=1 MiB',
        'journal.retain=0',
        'timing.startupWait=200',
      );
      pair.serverSettings.secondary.push('timing.startupWait=200');
      pair.start('primary', ['--new-pair']);
    } else await pair.startBoth();
    if (needs === 'delta') pair.server('secondary').kill('SIGTERM');
    if (needs !== 'nothing') await pair.waitForState('primary', 'STANDALONE');
    await (await Subscriber.subscribe(pair)).end();
    const backlog = new Backlog(pair, needs);
    await Promise.all([connected(backlog.small.client), connected(backlog.large.client)]);
    backlog.small.start(10);
    return backlog;
  }

  /** Publishes all at once, and returns the time until the last one is acknowledged. */
  async add(count: number, bytes: number): Promise<number> {
    const [{ large }, startedAt] = [this, performance.now()];
    for (let n = 0; n < count; n += 1) large.publish(bytes);
    const ackedAt = await this.#pair.until(
      'the last acknowledgement',
      async () => large.acked.get(large.sent) ?? null,
      60_000,
    );
    return Math.round(ackedAt - startedAt);
  }

  /** Starts the secondary, and returns the time until it is the standby. `lineMs`: the time at the line's full speed. */
  async synchronise(lineMs: number): Promise<number> {
    const [pair, isFull] = [this.#pair, this.#needs === 'full'];
    const files = async (): Promise<string> => (await filesOfStore(pair.storePath('primary'))).join();
    if (isFull) await expect.poll(files).not.toMatch(/\b0+1\.seg(,|$)/);
    const startedAt = performance.now();
    const secondary = pair.start('secondary');
    await secondary.line(/Secondary Server switched to PASSIVE /, 0, 20_000 + 2 * lineMs);
    const ms = Math.round(performance.now() - startedAt);
    expect(secondary.lines.some((line) => line.includes('Full synchronisation'))).toBe(isFull);
    expect((await pair.waitUntilProtected()).active).toBe('primary');
    return ms;
  }

  /** Kills the primary, and expects every acknowledged message from the secondary. */
  async expectAfterFailover(): Promise<void> {
    const [pair, publishers] = [this.#pair, [this.small, this.large]];
    pair.server('primary').kill('SIGKILL');
    await pair.waitForState('secondary', 'STANDALONE');
    for (const publisher of publishers) await publisher.finish();
    const subscriber = new Subscriber(pair, 'subscriber');
    onTestFinished(() => subscriber.end());
    await connected(subscriber.client);
    await subscriber.drained(publishers);
    expect(checkDelivery(publishers, subscriber)).toMatchObject({ lost: 0, unexpected: 0, outOfOrder: 0 });
  }
}
