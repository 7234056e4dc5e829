/**
 * Runs the checks of machine-keys.ts that no other part has, and compares their results with the other server's. An
 * earlier release tells nothing, and counts as able.
 */
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import * as z from 'zod';
import { errorText, otherServer, ThrottledWarnings, type Clock, type Log } from '../../base/index.ts';
import { checkPassed, serves, type UnmetNeed } from '../../core/pair/index.ts';
import type { ChangedFile, Subject, Unready } from '../../core/verdict/index.ts';
import { plainAddress, type Certificates } from '../../io/net/index.ts';
import { lookup } from '../../io/side-process/index.ts';
import { RepeatedTask, type PeerRpc } from '../../ports/index.ts';
import type { Profile, RunningProfile } from '../../profile/index.ts';
import type { DirectoryService } from '../../runtime/access/index.ts';
import type { PairDriver } from '../../runtime/pair/index.ts';
import { readinessErrors } from '../errors.ts';
import { PeerExchange } from '../peer-exchange.ts';
import { ChangedCertificates } from './changed-certificates.ts';
import {
  listenersReportOf,
  listenersSchema,
  whyListenersDiffer,
  type ListenersReport,
  type OwnListeners,
} from './listener-comparison.ts';
import { ProbeResults } from './probe-results.ts';

const [COMPARE_MS, FILES_MS, LOOKUP_MS] = [1_000, 5_000, 60_000] as const;

const reportSchema = listenersSchema.extend({
  canUseLdap: z.boolean(),
  secrets: z.record(z.string(), z.string()),
});
type Report = z.infer<typeof reportSchema>;

export type ReadinessDeps = Readonly<{
  /** The profile at the start, and that of the next start. */
  profile: Profile;
  next: () => Profile;
  running: Pick<RunningProfile, 'current'>;
  certificates: ReadonlyMap<string, Certificates>;
  directory: Pick<DirectoryService, 'status' | 'probeSoon'>;
  pair: Pick<PairDriver, 'state' | 'peerHello' | 'health'>;
  rpc: Pick<PeerRpc, 'handle' | 'request'>;
  clock: Clock;
  log: Log;
}>;

export class ReadinessMonitor {
  readonly #deps: ReadinessDeps;
  readonly #exchange: PeerExchange<Report>;
  readonly #probes: ProbeResults;
  readonly #certificates: ChangedCertificates;
  readonly #warnings: ThrottledWarnings;
  readonly #comparison: RepeatedTask;
  readonly #fileCheck: RepeatedTask;
  readonly #lookups = new Map<string, { addresses: readonly string[]; until: number }>();
  /** What makes another check of the directory worthwhile, if it changes. Null: not known. */
  #ldapInputs: readonly unknown[] = [];
  #roles = '';

  /** Must be called before the pair starts. */
  constructor(deps: ReadinessDeps) {
    const { pair, rpc, clock } = deps;
    this.#deps = deps;
    this.#probes = new ProbeResults(clock);
    this.#certificates = new ChangedCertificates([...new Set(deps.certificates.values())]);
    this.#exchange = new PeerExchange({
      ...{ rpc, subject: 'readiness', schema: reportSchema, isConfidential: true },
      peerId: () => pair.peerHello?.incarnation ?? null,
      onTold: () => this.#comparison.runSoon(),
      own: (): Report => ({
        ...this.#listenersReport(),
        canUseLdap: deps.directory.status !== null && deps.directory.status.state !== 'down',
        secrets: this.#probes.secrets,
      }),
    });
    this.#warnings = new ThrottledWarnings(clock, deps.log);
    const repeat = (ms: number, work: () => void | Promise<void>): RepeatedTask =>
      new RepeatedTask(clock, () => this.#guard(work).then(() => ms));
    this.#comparison = repeat(COMPARE_MS, () => this.#update());
    this.#fileCheck = repeat(FILES_MS, () => this.#certificates.check());
  }

  /** Compares at once after a change of roles, because a switchover may follow the standby's start immediately. */
  onTransition(): void {
    const { state, peerHello } = this.#deps.pair;
    const roles = `${state} ${peerHello?.incarnation}`;
    if (roles !== this.#roles) this.#comparison.runSoon();
    this.#roles = roles;
  }

  close(): void {
    this.#comparison.stop();
    this.#fileCheck.stop();
  }

  /** The forwards, triggers and services that would fail after a takeover. Empty on the active server. */
  get unready(): readonly Unready[] {
    return this.#isStandby ? this.#probes.failures(this.#exchange.theirs?.secrets ?? {}) : [];
  }

  /** The reasons of `unready` for one area, by name. */
  whyUnready(area: Subject['area']): ReadonlyMap<string, string> {
    return new Map(this.unready.filter((one) => one.area === area).map(({ name, why }) => [name, why]));
  }

  get changedCertificate(): ChangedFile | null {
    return this.#certificates.current;
  }

  get #isStandby(): boolean {
    return this.#deps.pair.state === 'PASSIVE' || this.#deps.pair.state === 'PASSIVE_SYNC';
  }

  /** These checks only advise, and both servers may have the same unusual file. So no failure may stop a server. */
  async #guard(work: () => void | Promise<void>): Promise<void> {
    try {
      await work();
    } catch (failure) {
      this.#warnings.warn('LS_READINESS_CHECK', readinessErrors.LS_READINESS_CHECK(errorText(failure)));
    }
  }

  #update(): void {
    const { running, pair } = this.#deps;
    this.#probes.update(running.current, this.#isStandby);
    void this.#guard(() => this.#exchange.update());
    const lacks = { listeners: this.#listenersLack(), ldap: this.#ldapLack() };
    for (const need of ['listeners', 'ldap'] as const) {
      const lack = lacks[need];
      if (lack !== null)
        pair.health.record(need, { isMet: false, value: 'worse than the other server', ...lack });
      else if (pair.health.at(need) !== null) pair.health.record(need, checkPassed('as on the other server'));
    }
  }

  #ownListeners(): OwnListeners {
    const { profile, next, certificates, clock } = this.#deps;
    return { profile, certificates, next: next(), now: clock.wall() };
  }

  #listenersReport(): ListenersReport {
    return listenersReportOf(this.#ownListeners(), this.#exchange.theirs?.yourClientHost ?? '');
  }

  #listenersLack(): Omit<UnmetNeed, 'need'> | null {
    const { theirs } = this.#exchange;
    if (theirs === null) return null;
    return whyListenersDiffer({
      ...this.#ownListeners(),
      theirs,
      own: this.#listenersReport(),
      isStandby: !serves(this.#deps.pair.state),
      ownAddresses: ownAddresses(),
      addressesOf: (host) => this.#addressesOf(host),
    });
  }

  /** Nothing waits for a lookup, so the first result for a name is empty. */
  #addressesOf(host: string): readonly string[] {
    if (isIP(host) !== 0) return [plainAddress(host)];
    if (host === '' || host.startsWith('*')) return [];
    const { clock } = this.#deps;
    const known = this.#lookups.get(host) ?? { addresses: [], until: 0 };
    if (clock.now() >= known.until) {
      this.#lookups.set(host, known);
      known.until = Infinity;
      lookup(host)
        .then((found) => (known.addresses = found.map(({ address }) => plainAddress(address))))
        .catch(() => undefined)
        .finally(() => {
          known.until = clock.now() + LOOKUP_MS;
          this.#comparison.runSoon();
        });
    }
    return known.addresses;
  }

  /** If neither server can use the directory, a takeover changes nothing for clients. */
  #ldapLack(): Omit<UnmetNeed, 'need'> | null {
    const { directory, profile } = this.#deps;
    const [{ status }, canOther] = [directory, this.#exchange.theirs?.canUseLdap];
    if (status === null) return null;
    const inputs = [canOther ?? null, this.#probes.digestOf('ldap.passwordFile')];
    if (inputs.some((now, n) => now !== (this.#ldapInputs[n] ?? now))) directory.probeSoon();
    this.#ldapInputs = inputs;
    if (!this.#isStandby || status.state !== 'down' || canOther !== true) return null;
    return {
      why: `the ${otherServer(profile.server)} can use the directory, and this server can't: ${status.why}`,
      remedy: `check the files of section ldap on the ${profile.server}, and its network to the LDAP servers`,
    };
  }
}

function ownAddresses(): string[] {
  try {
    const all = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
    return all.filter(({ internal }) => !internal).map(({ address }) => plainAddress(address));
  } catch {
    // The process has no open file left.
    return [];
  }
}
