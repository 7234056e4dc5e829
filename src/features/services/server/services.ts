/** Runs the services in the profile, and follows its changes. */
import { existsSync } from 'node:fs';
import type { ApiRefusal } from '../../../admin/index.ts';
import { otherServer, type Clock, type Log } from '../../../base/index.ts';
import { serves } from '../../../core/pair/index.ts';
import {
  serviceLeaseMs,
  withoutRepositories,
  type ServiceRole,
  type OperatorOverride,
} from '../core/index.ts';
import type { PeerRpc } from '../../../ports/index.ts';
import type { ServiceRegistry } from '../ports/index.ts';
import type { Profile, RunningProfile } from '../../../profile/index.ts';
import type { ReplicatedMetadata } from '../../../runtime/metadata/index.ts';
import type { PairDriver } from '../../../runtime/pair/index.ts';
import { memberId, PairRegistry, ServiceRunner } from '../runtime/index.ts';
import type { EventRecorder } from '../../../server/monitoring/event-recorder.ts';
import type { InternalPublish } from '../../../server/internal-publish.ts';
import type { Repositories } from '../../repositories/runtime/index.ts';
import type { FloatingAddressStatus, ServiceView } from '../../../reports/index.ts';
import { RequiredRepositories } from './required-repositories.ts';
import type { MetadataUpdates } from '../../../server/metadata-updates.ts';
import { databaseRegistry, servicePrograms, wardenDirectory } from './adapters.ts';

/** Name of the metadata with operators' commands for services. */
const METADATA_KEY = 'services';
/** Size of a packet without its topic and payload. */
const PACKET_OVERHEAD_BYTES = 64;

export type ServicesDeps = Readonly<{
  /** The profile at the start. Only for keys that need a restart. */
  profile: Profile;
  running: RunningProfile;
  pair: PairDriver;
  rpc: PeerRpc;
  metadata: ReplicatedMetadata;
  changes: MetadataUpdates;
  recorder: EventRecorder;
  /** Returns true while this server may have the floating addresses, and give services to members. */
  isActive: () => boolean;
  publish: InternalPublish;
  repositories: Pick<Repositories, 'completeGeneration'>;
  clock: Clock;
  log: Log;
}>;

type Overrides = Readonly<Record<string, OperatorOverride>>;

export class ServerServices {
  readonly #deps: ServicesDeps;
  readonly #required: RequiredRepositories;
  readonly #runner: ServiceRunner;
  readonly #registry: ServiceRegistry;
  #cache: Readonly<{ text: string | null; overrides: Overrides }> = { text: null, overrides: {} };

  /** Must be called before the pair starts. */
  constructor(deps: ServicesDeps) {
    this.#deps = deps;
    this.#registry = registryOf(deps);
    const { profile, running, pair, rpc, metadata, recorder, clock, log } = deps;
    const repositoryNames = Object.keys(profile.repositories);
    this.#required = new RequiredRepositories(repositoryNames, deps);
    this.#required.setServices(running.current.services);
    const leaseMs = serviceLeaseMs(profile.timing);
    this.#runner = new ServiceRunner({
      me: profile.server,
      services: withoutRepositories(running.current.services, repositoryNames),
      leaseMs,
      addresses: profile.addresses,
      addressMs: profile.timing.peerTimeout,
      takesClients: deps.isActive,
      programs: servicePrograms(profile, leaseMs, {
        clock,
        log,
        payloadBytesMax: (topic) =>
          running.current.mqtt.packetSizeMax - topic.length * 3 - PACKET_OVERHEAD_BYTES,
        publish: (topic, payload) =>
          new Promise((done) => deps.publish(topic, payload, { stored: () => done(null), refused: done })),
      }),
      rpc,
      clock,
      log,
      role: () => roleOf(pair),
      metadata,
      registry: {
        port: this.#registry,
        name: registryName(profile),
        heartbeatMs: profile.registry.heartbeat,
        leaseMs: profile.registry.lease,
      },
      overrides: () => this.overrides(),
      unmetNeedOf: (name) => this.#required.unmetNeedOf(name),
      filesOf: (name) => this.#required.watchedGenerationsOf(name),
      emit: (event) => recorder.emit(event),
      reportHealth: (result) => pair.health.record('services', result),
    });
    this.#runner.start(existsSync(wardenDirectory(profile)));
    running.onChange(({ services }) => {
      this.#required.setServices(services);
      this.#runner.change(withoutRepositories(services, repositoryNames));
    });
  }

  onTransition(): void {
    this.#runner.onTransition();
  }

  /** Milliseconds after which `stopAll` has stopped every service, or knows that it hangs. */
  get stopMsMax(): number {
    return this.#runner.stopMsMax;
  }

  /** Stops the services while clients are still connected. */
  async stopAll(): Promise<void> {
    await this.#runner.handover.stopServices('all');
  }

  async close(): Promise<void> {
    this.#required.close();
    await this.#runner.close();
  }

  get statuses(): readonly ServiceView[] {
    return this.#runner.statuses;
  }

  /** Null unless the registry has been failing for some time. */
  get registryFailure(): string | null {
    return this.#runner.lastingRegistryFailure;
  }

  get addresses(): readonly FloatingAddressStatus[] {
    return this.#runner.addresses;
  }

  get whyAddressUnusable(): ServiceRunner['whyAddressUnusable'] {
    return this.#runner.whyAddressUnusable;
  }

  /** Null if the registry is in a database, which members then use directly. */
  get pairRegistry(): PairRegistry | null {
    return this.#registry instanceof PairRegistry ? this.#registry : null;
  }

  /** Leaves a service of the registry to another server. Returns false if the service is not running here. */
  giveUp(name: string): boolean {
    return this.#runner.giveUp(name);
  }

  /** Returns true if the service is in this profile or in that of a member. */
  hasService(service: string): boolean {
    return (
      Object.hasOwn(this.#deps.running.current.services, service) ||
      this.pairRegistry?.hasService(service) === true
    );
  }

  /** Stores an operator's command for a service on both servers. Returns null when this is done. */
  saveOverride(name: string, override: OperatorOverride): Promise<ApiRefusal | null> {
    const { changes } = this.#deps;
    return changes.serialised(METADATA_KEY, () => {
      // Drops commands for services that are no longer in any profile.
      const known = Object.entries(this.overrides()).filter(([one]) => this.hasService(one));
      return changes.write(METADATA_KEY, JSON.stringify({ ...Object.fromEntries(known), [name]: override }));
    });
  }

  /**
   * Stops services before a switchover, on whichever server has them, so that clients don't have to wait for that.
   * `stuck`: services that could not be stopped. `undo`: must be called if the switchover failed; the services then
   * continue where they were.
   */
  async handOver(): Promise<Readonly<{ stuck: readonly string[]; undo: () => Promise<void> }>> {
    const { state } = this.#deps.pair;
    const { handover, isInUse } = this.#runner;
    if (!isInUse || (state !== 'ACTIVE' && state !== 'PASSIVE'))
      return { stuck: [], undo: () => Promise.resolve() };
    if (state === 'PASSIVE')
      return { stuck: await handover.stopPeerServices(), undo: () => handover.cancelOnPeer() };
    return { stuck: await handover.stopServices('role'), undo: () => Promise.resolve(handover.cancel()) };
  }

  /** Returns the operators' commands for services. */
  overrides(): Overrides {
    const text = this.#deps.metadata.read(METADATA_KEY);
    if (text !== this.#cache.text)
      this.#cache = { text, overrides: text === null || text === '' ? {} : (JSON.parse(text) as Overrides) }; // Written by `saveOverride`.
    return this.#cache.overrides;
  }
}

function registryName({ registry: { name, kind }, pair, server }: Profile): string {
  if (name === '') return `${pair.name}/${server}`;
  // Adds the server to the name, because both profiles may contain the same name and the registry of the pair does
  // not check this.
  return kind === 'pair' ? memberId(name, server) : name;
}

function registryOf({ profile, pair, isActive, rpc, metadata, clock }: ServicesDeps): ServiceRegistry {
  const { kind, heartbeat } = profile.registry;
  const name = registryName(profile);
  if (kind === 'pair')
    return new PairRegistry({
      me: name,
      rpc,
      metadata,
      clock,
      term: () => (isActive() ? (pair.context.claim?.epoch ?? null) : null),
      timeoutMs: heartbeat,
    });
  return databaseRegistry(profile, kind, { name, pair: profile.pair.name });
}

function roleOf({ state, context: { me, claim, confirmed, attempted } }: PairDriver): ServiceRole {
  const other = otherServer(me);
  return {
    token: serves(state) ? (claim?.epoch ?? null) : null,
    isAlone:
      confirmed !== null && [confirmed.inSync, ...attempted].every((inSync) => inSync[other] === undefined),
    isJoining: state === 'PASSIVE_SYNC',
  };
}
