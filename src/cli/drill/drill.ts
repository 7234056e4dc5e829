/**
 * Runs a drill: makes the other server active and switches back, while a test client publishes and counts messages.
 * The drill passes only if every acknowledged message was delivered, the pair is protected again, and the original
 * server is active again.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { readFile } from 'node:fs/promises';
import type { Command } from 'commander';
import { isServing, QUICK_MS_MAX, type ServerStatus } from '../../admin/index.ts';
import { errorText, otherServer, type ServerName, decodeText } from '../../base/index.ts';
import type { ServerEndpoint } from '../../client/index.ts';
import { DrillClient } from '../../drill/index.ts';
import type { Profile } from '../../profile/index.ts';
import { injectFailure, resumeFrozen, whyNotLocal, type DrillKind } from './inject-failure.ts';
import { DRILL_TOPICS, drillLogin } from './login.ts';
import { parseDuration } from '../terminal/duration.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';
import { endpointsOf } from '../messages/endpoints.ts';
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

type DrillOptions = TargetOptions &
  Readonly<{ on: ServerName; kill: boolean; freeze: boolean; for: number; cafile?: string }>;

export function addDrillCommand(program: Command): void {
  ownServerCommand(program, 'drill', 'test a takeover and the way back, and measure what clients notice')
    .option('--kill', 'kill the active server instead of the first switchover', false)
    .option('--freeze', 'freeze the active server instead of the first switchover', false)
    .option('--for <time>', 'timeout for each step, for example 60s or 5m', parseDuration, 120_000)
    .option('--cafile <file>', "CA certificate to check the servers' certificates; not checked without it")
    .action(async (options: DrillOptions) => {
      if (options.kill || options.freeze) requireFeature('failureDrills', '--kill and --freeze');
      const profile = await profileOf(options.on, options, 'look');
      const kinds: DrillKind[] = [
        ...(options.kill ? (['kill'] as const) : []),
        ...(options.freeze ? (['freeze'] as const) : []),
      ];
      const drill = new Drill(profile, options.for);
      const authority =
        options.cafile === undefined ? null : Buffer.from(decodeText(await readFile(options.cafile)));
      const endpoints = endpointsFor(profile, authority);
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
    let failure = '';
    try {
      const whyNot = await drillClient.start();
      if (whyNot !== null) throw drillError(`its test client can't connect: ${whyNot}`);
      await sleep(STEADY_MS);
      for (const kind of kinds) await this.#takeOverAndSwitchBack(kind, first.server, drillClient);
      await sleep(STEADY_MS);
    } catch (error) {
      failure = errorText(error);
    }
    await drillClient.finish();
    failure ||= drillClient.failure;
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
      const { acknowledged } = drillClient.counts;
      await sleep(STEADY_MS);
      this.#printGap(`${KIND_LABELS[kind]}: the ${other} is active`, drillClient);
      await this.#waitUntil(other, 'the pair is not protected again', () => this.#activeIfProtected(other));
      // The drill does not fail for this, because a firewall may only keep the servers from each other's client ports.
      if (drillClient.counts.acknowledged === acknowledged)
        console.log(`The test client has not reached the ${other}. Check that your clients can.`);
    } finally {
      if (kind === 'freeze' && serving !== null) resumeFrozen(serving);
    }
    await this.#switchover(first);
    await this.#waitUntil(first, 'the pair is not protected again', () => this.#activeIfProtected(first));
    await sleep(STEADY_MS);
    this.#printGap(`Switchover: the ${first} is active again, and the pair is protected`, drillClient);
  }

  #printGap(what: string, drillClient: DrillClient): void {
    const gap = drillClient.takeGap();
    this.#gap = Math.max(this.#gap, gap);
    console.log(`${what}. The test client waited ${gap} ms.`);
  }

  async #switchover(to: ServerName): Promise<void> {
    const client = to === this.#profile.server ? this.#peer : this.#own;
    const report = await client.post('/switchover', { why: 'a drill' });
    if (report.kind !== 'done') throw new Error(`the switchover to the ${to}: ${report.why}`);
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

/** `authority`: null to accept any certificate. */
function endpointsFor(profile: Profile, authority: Buffer | null): ServerEndpoint[] {
  const endpoints = endpointsOf(
    profile,
    authority === null ? { rejectUnauthorized: false } : { ca: authority },
  );
  if (endpoints === null)
    throw drillError('its test client needs MQTT over TCP or TLS, but neither listener is enabled');
  if (!profile.listeners.mqtt.enabled && profile.tls.clientCertificates === 'required')
    throw drillError('its test client has no certificate, but tls.clientCertificates is required');
  return endpoints;
}

const drillError = (why: string): CliError =>
  new CliError('LS_CLI_DRILL', cliErrors.LS_CLI_DRILL(why), exitCode('refused'));
