/**
 * Runs a drill: makes the other server active and switches back, while a test client publishes and counts messages.
 * The drill passes only if that client could use each server, every acknowledged message was delivered, the pair is
 * protected again, and the original server is active again.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { isServing, QUICK_MS_MAX } from '../../admin/index.ts';
import { errorText, otherServer, type ServerName } from '../../base/index.ts';
import type { ServerEndpoint } from '../../client/index.ts';
import { DrillClient } from '../../drill/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { ServerStatus } from '../../reports/index.ts';
import { drillEndpoints } from './endpoints.ts';
import { injectFailure, resumeFrozen, whyNotLocal, type DrillKind } from './inject-failure.ts';
import { DRILL_TOPICS, drillLogin } from './login.ts';
import { parseDuration } from '../terminal/duration.ts';
import { exitCode } from '../exit-codes.ts';
import { cliErrors, drillError } from '../errors.ts';
import { exitReasonOf, pairStatus } from '../status/status.ts';
import {
  clientsOf,
  ownServerCommand,
  profileOf,
  type TargetOptions,
  type ServerClient,
} from '../target-options.ts';
import { requireFeature } from '../../io/platform/index.ts';

const POLL_MS = 50;
/** Time to publish messages before and after each change. */
const STEADY_MS = 1_000;
/** Time for the test client to use a server that is active. It covers several attempts to connect. */
const REACH_MS_MAX = 20_000;

type DrillOptions = TargetOptions &
  Readonly<{ on: ServerName; kill: boolean; freeze: boolean; for: number; caFile?: string }>;

export function addDrillCommand(program: Command): void {
  ownServerCommand(program, 'drill', 'test a takeover and the way back, and measure what clients notice')
    .option('--kill', 'kill the active server instead of the first switchover', false)
    .option('--freeze', 'freeze the active server instead of the first switchover', false)
    .option('--for <time>', 'timeout for each step, for example 60s or 5m', parseDuration, 120_000)
    .option(
      '--cafile, --ca-file <file>',
      "authority of the servers' certificates; default: the pair's ca.crt, or the system's",
    )
    .action(async (options: DrillOptions) => {
      if (options.kill || options.freeze) requireFeature('failureDrills', '--kill and --freeze');
      const profile = await profileOf(options.on, options, 'look');
      const kinds: DrillKind[] = [
        ...(options.kill ? (['kill'] as const) : []),
        ...(options.freeze ? (['freeze'] as const) : []),
      ];
      const drill = new Drill(profile, options.for);
      const endpoints = await drillEndpoints(profile, options);
      const hasPassed = await drill.run(kinds.length === 0 ? ['switchover'] : kinds, endpoints);
      process.exitCode = exitCode(hasPassed ? 'done' : 'refused');
    });
}

class Drill {
  readonly #own: ServerClient;
  readonly #peer: ServerClient;
  readonly #profile: Profile;
  readonly #stepTimeoutMs: number;
  #isInterrupted = false;
  #gap = 0;
  /** What has failed without ending the drill, which then still switches back. */
  readonly #failures: string[] = [];

  constructor(profile: Profile, stepTimeoutMs: number) {
    this.#profile = profile;
    this.#stepTimeoutMs = stepTimeoutMs;
    ({ own: this.#own, peer: this.#peer } = clientsOf(profile));
  }

  async run(kinds: readonly DrillKind[], endpoints: readonly ServerEndpoint[]): Promise<boolean> {
    const first = await this.#activeIfProtected();
    if (first === null)
      throw drillError(
        'the pair is not protected, so clients could be disconnected. Run `lockstep` to see why',
      );
    const why = kinds.some((kind) => kind !== 'switchover') ? whyNotLocal(first) : null;
    if (why !== null) throw drillError(why);
    process.once('SIGINT', () => (this.#isInterrupted = true));
    const login = await drillLogin(this.#profile);
    const id = `${process.pid}-${Date.now().toString(36)}`;
    const drillClient = new DrillClient(
      { endpoints, clientId: `lockstep-drill-${id}`, user: login.user },
      `${DRILL_TOPICS}/${id}`,
    );
    try {
      const whyNot = await drillClient.start();
      if (whyNot !== null) throw drillError(`its test client can't connect: ${whyNot}`);
      await sleep(STEADY_MS);
      for (const kind of kinds)
        if (this.#failures.length === 0) await this.#takeOverAndSwitchBack(kind, first.server, drillClient);
      await sleep(STEADY_MS);
    } catch (error) {
      this.#failures.push(errorText(error));
    }
    await drillClient.finish();
    let failure = this.#failures.join('. ') || drillClient.failure;
    const { acknowledged, delivered } = drillClient.counts;
    if (failure === '' && delivered < acknowledged)
      failure = `${acknowledged - delivered} acknowledged messages were not delivered`;
    await drillClient.close();
    await login.remove();
    await this.#reportResult(kinds.join(', '), { acknowledged, delivered, failure });
    return failure === '';
  }

  async #takeOverAndSwitchBack(kind: DrillKind, first: ServerName, drillClient: DrillClient): Promise<void> {
    const other = otherServer(first);
    const serving = await this.#serving(first);
    drillClient.takeGap();
    if (kind === 'switchover' || serving === null) await this.#switchover(other);
    else injectFailure(serving, kind);
    try {
      await this.#waitUntil(other, `the ${other} is not active`, () => this.#serving(other));
      await this.#measure(other, `${KIND_LABELS[kind]}: the ${other} is active`, drillClient);
      await this.#waitUntil(other, 'the pair is not protected again', () => this.#activeIfProtected(other));
    } finally {
      if (kind === 'freeze' && serving !== null) resumeFrozen(serving);
    }
    await this.#switchover(first);
    await this.#waitUntil(first, 'the pair is not protected again', () => this.#activeIfProtected(first));
    await this.#measure(
      first,
      `Switchover: the ${first} is active again, and the pair is protected`,
      drillClient,
    );
  }

  /** Checks that the test client can use `active`, and prints how long it has waited for that. */
  async #measure(active: ServerName, what: string, drillClient: DrillClient): Promise<void> {
    const why = await drillClient.roundTrip(Math.min(this.#stepTimeoutMs, REACH_MS_MAX));
    await sleep(STEADY_MS);
    const gap = drillClient.takeGap();
    this.#gap = Math.max(this.#gap, gap);
    console.log(`${what}. The test client ${why === null ? `waited ${gap} ms` : 'has not reached it'}.`);
    const isReported = why === drillClient.failure && this.#failures.length > 0;
    if (why !== null && !isReported) this.#failures.push(cliErrors.LS_CLI_DRILL_UNREACHED(active, why));
  }

  async #switchover(to: ServerName): Promise<void> {
    const client = to === this.#profile.server ? this.#peer : this.#own;
    const report = await client.post('/switchover', { why: 'a drill' });
    if (report.kind !== 'done') throw new Error(`the switchover to the ${to}: ${report.why}`);
    if (report.stuckServices !== undefined)
      this.#failures.push(cliErrors.LS_CLI_SERVICES_STUCK(report.stuckServices));
  }

  async #waitUntil(
    server: ServerName,
    what: string,
    poll: () => Promise<ServerStatus | null>,
  ): Promise<void> {
    const end = performance.now() + this.#stepTimeoutMs;
    while ((await poll()) === null) {
      if (this.#isInterrupted) throw new Error(`interrupted while ${what}`);
      if (performance.now() > end)
        throw new Error(`${what} after ${Math.round(this.#stepTimeoutMs / 1000)} s`);
      await sleep(POLL_MS);
    }
    if (this.#isInterrupted) throw new Error(`interrupted; the ${server} is active`);
  }

  /** Returns the active server of a protected pair; null if it is not protected, or `expected` is not active. */
  async #activeIfProtected(expected?: ServerName): Promise<ServerStatus | null> {
    const pair = await pairStatus(this.#profile.server, this.#own, this.#peer);
    if (exitReasonOf(pair) !== 'done') return null;
    const found = [pair.primary, pair.secondary].find((status) => status !== null && isServing(status));
    return found === undefined || (expected !== undefined && found?.server !== expected) ? null : found;
  }

  async #serving(server: ServerName): Promise<ServerStatus | null> {
    const status = await (server === this.#profile.server ? this.#own : this.#peer).status();
    return status !== null && isServing(status) ? status : null;
  }

  async #reportResult(
    kind: string,
    { acknowledged, delivered, failure }: { acknowledged: number; delivered: number; failure: string },
  ): Promise<void> {
    console.log(
      `${acknowledged} messages were acknowledged, and ${delivered} of them were delivered. The longest wait was ${this.#gap} ms.`,
    );
    console.log(failure === '' ? 'PASSED' : `FAILED: ${failure}`);
    const outcome = failure === '' ? 'passed' : 'failed';
    const result = { kind, outcome, acknowledged, delivered, gap: this.#gap, why: failure } as const;
    // One server is enough, because reports read the events of both.
    const quick = { timeoutMs: QUICK_MS_MAX };
    await this.#own.post('/drill', result, quick).catch(() => this.#peer.post('/drill', result, quick));
  }
}

const KIND_LABELS: Readonly<Record<DrillKind, string>> = {
  switchover: 'Switchover',
  kill: 'Killed',
  freeze: 'Frozen',
};
