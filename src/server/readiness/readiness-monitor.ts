/** Runs the checks of machine-keys.ts that no other part has, and compares their results with the other server's. */
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import * as z from 'zod';
import { otherServer, turnsOf, type Clock } from '../../base/index.ts';
import { checkPassed, serves } from '../../core/pair/index.ts';
import { plainAddress, type Certificates } from '../../io/net/index.ts';
import { lookup } from '../../io/side-process/index.ts';
import { RepeatedTask, type PeerRpc } from '../../ports/index.ts';
import type { Profile, RunningProfile } from '../../profile/index.ts';
import type { DirectoryService } from '../../runtime/access/index.ts';
import type { CheckGuard } from '../../runtime/monitor/index.ts';
import type { PairDriver } from '../../runtime/pair/index.ts';
import { PeerExchange } from '../peer-exchange.ts';
import type { ChangedFile, Unready, Subject } from '../../reports/index.ts';
import { ChangedCertificates } from './changed-certificates.ts';
import {
  listenersReportOf,
  listenersSchema,
  whyListenersDiffer,
  type ListenersReport,
  type Mismatch,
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
  /** False while other systems must see no connection. */
  mayConnect: () => boolean;
  rpc: Pick<PeerRpc, 'handle' | 'request'>;
  guard: Pick<CheckGuard, 'run'>;
  clock: Clock;
}>;

export class ReadinessMonitor {
  readonly #deps: ReadinessDeps;
  readonly #exchange: PeerExchange<Report>;
  readonly #probes: ProbeResults;
  readonly #certificates: ChangedCertificates;
  readonly #comparison: RepeatedTask;
  readonly #fileCheck: RepeatedTask;
  readonly #lookups = new Map<string, { addresses: readonly string[]; until: number }>();
  /** What makes another check of the directory worthwhile, if it changes. Null: not known. */
  #ldapInputs: readonly unknown[] = [];
  #roles = '';
  /** The last comparison of the listeners. It is repeated only if one of its inputs is no longer the same. */
  #compared: Readonly<{ inputs: readonly unknown[]; mismatch: Mismatch | null }> = {
    inputs: [],
    mismatch: null,
  };
  #lookupsEnded = 0;

  /** Must be called before the pair starts. */
  constructor(deps: ReadinessDeps) {
    const { pair, rpc, guard, clock } = deps;
    this.#deps = deps;
    this.#probes = new ProbeResults(clock);
    this.#certificates = new ChangedCertificates([...new Set(deps.certificates.values())]);
    this.#exchange = new PeerExchange({
      ...{ rpc, subject: 'readiness', schema: reportSchema, isConfidential: true },
      peerId: () => pair.peerHello?.incarnation ?? null,
      onTold: () => this.#comparison.runSoon(),
      own: async (): Promise<Report> => ({
        ...(await this.#listenersReport()),
        canUseLdap: deps.directory.status !== null && deps.directory.status.state !== 'down',
        secrets: this.#probes.secrets,
      }),
    });
    this.#comparison = new RepeatedTask(clock, () => this.#update().then(() => COMPARE_MS));
    this.#fileCheck = new RepeatedTask(clock, () =>
      guard.run('certificate files', () => this.#certificates.check()).then(() => FILES_MS),
    );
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

  async #update(): Promise<void> {
    const { running, mayConnect, guard } = this.#deps;
    await guard.run('files and programs', () =>
      this.#probes.update(running.current, this.#isStandby, mayConnect()),
    );
    await this.#check('listeners', () => this.#listenersMismatch());
    await this.#check('ldap', () => this.#ldapMismatch());
    void guard.run('report to the other server', () => this.#exchange.update());
  }

  /** A need that can't be checked is not met, because PROTECTED is a promise. */
  async #check(
    need: 'listeners' | 'ldap',
    find: () => Mismatch | null | Promise<Mismatch | null>,
  ): Promise<void> {
    const { pair, guard } = this.#deps;
    const record = (mismatch: Mismatch | null): void => {
      if (mismatch !== null)
        pair.health.record(need, { isMet: false, value: 'worse than the other server', ...mismatch });
      else if (pair.health.at(need) !== null) pair.health.record(need, checkPassed('as on the other server'));
    };
    const failure = await guard.run(need, async () => record(await find()));
    if (failure !== null)
      record({ why: `a bug keeps it from checking its ${need} (${failure})`, remedy: 'report this bug' });
  }

  #ownListeners(): OwnListeners {
    const { profile, next, certificates, clock } = this.#deps;
    return { profile, certificates, next: next(), now: clock.wall() };
  }

  #listenersReport(): Promise<ListenersReport> {
    const clientHost = this.#exchange.theirs?.yourClientHost ?? '';
    return turnsOf(this.#deps.clock).run(listenersReportOf(this.#ownListeners(), clientHost));
  }

  async #listenersMismatch(): Promise<Mismatch | null> {
    const { profile, pair, clock } = this.#deps;
    const { theirs, whyFailing } = this.#exchange;
    const [listeners, addresses, isStandby] = [this.#ownListeners(), ownAddresses(), !serves(pair.state)];
    const loaded = Array.from(listeners.certificates.values(), ({ current }) => current);
    const own = await this.#listenersReport();
    if (whyFailing !== null)
      return {
        why: `it can't compare its listeners with those of the ${otherServer(profile.server)}: ${whyFailing}`,
        remedy: 'run lockstep doctor, and see the logs of both servers',
      };
    if (theirs === null) return null;
    // Lookups and authorities expire.
    const minute = Math.floor(clock.now() / LOOKUP_MS);
    const inputs = [
      theirs,
      listeners.next,
      isStandby,
      addresses.join(),
      this.#lookupsEnded,
      minute,
      ...loaded,
    ];
    if (inputs.some((input, n) => input !== this.#compared.inputs[n])) {
      const comparison = whyListenersDiffer({
        ...{ ...listeners, own, theirs, isStandby, ownAddresses: addresses },
        addressesOf: (host) => this.#addressesOf(host),
      });
      this.#compared = { inputs, mismatch: await turnsOf(clock).run(comparison) };
    }
    return this.#compared.mismatch;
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
          this.#lookupsEnded += 1;
          this.#comparison.runSoon();
        });
    }
    return known.addresses;
  }

  /** If neither server can use the directory, a takeover changes nothing for clients. */
  #ldapMismatch(): Mismatch | null {
    const { directory, profile } = this.#deps;
    const [{ status }, canOther] = [directory, this.#exchange.theirs?.canUseLdap];
    if (status === null) return null;
    const inputs = [canOther ?? null, this.#probes.digestOf('ldap.passwordFile')];
    if (inputs.some((now, n) => now !== (this.#ldapInputs[n] ?? now))) directory.probeSoon();
    this.#ldapInputs = inputs;
    if (!this.#isStandby || status.state !== 'down' || canOther !== true) return null;
    return {
      why: `the ${otherServer(profile.server)} can use the directory, and this server can't: ${status.why}`,
      remedy: `check the files of section ldap on the ${profile.server}, and its network to the LDAP servers. After a fix in the directory, run lockstep directory test`,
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
