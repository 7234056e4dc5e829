/** Runs the services in the profile. */
import type { Refusal } from '../../admin/index.ts';
import type { Clock, Log } from '../../base/index.ts';
import { otherServer, serves } from '../../core/pair/index.ts';
import { leaseMsOf, withoutFolders, type Role, type Word } from '../../core/services/index.ts';
import type { PeerQuestions, Registry } from '../../ports/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { SharedNotes } from '../../runtime/notes/index.ts';
import type { PairDriver } from '../../runtime/pair/index.ts';
import {
  type AddressStanding,
  type HeldService,
  memberId,
  PairRegistry,
  ServiceRunner,
} from '../../runtime/services/index.ts';
import type { Chronicle } from '../watch/chronicle.ts';
import type { Publish } from '../publishing.ts';
import type { Repositories } from '../../runtime/repositories/index.ts';
import { NeededFolders } from './needed-folders.ts';
import type { NoteChanges } from '../note-changes.ts';
import { databaseRegistry, servicePrograms } from './parts.ts';

/** Name of the metadata with operators' commands for services. */
const NOTE = 'services';
/** Size of a packet without its topic and payload. */
const ROOM_BYTES = 64;

export type ServicesParts = Readonly<{
  profile: Profile;
  pair: PairDriver;
  questions: PeerQuestions;
  notes: SharedNotes;
  changes: NoteChanges;
  chronicle: Chronicle;
  publish: Publish;
  repositories: Pick<Repositories, 'wholeGeneration'>;
  clock: Clock;
  log: Log;
}>;

type Words = Readonly<Record<string, Word>>;

export class ServerServices {
  readonly #parts: ServicesParts;
  readonly #needed: NeededFolders;
  /** Null if the profile has no services and no addresses. */
  readonly #runner: ServiceRunner | null;
  readonly #registry: Registry;
  #kept: Readonly<{ text: string | null; words: Words }> = { text: null, words: {} };

  /** Must be called before the pair starts. */
  constructor(parts: ServicesParts) {
    this.#parts = parts;
    this.#registry = registryOf(parts);
    const folders = Object.keys(parts.profile.repositories);
    this.#needed = new NeededFolders(parts.profile.services, folders, parts);
    const { profile, pair, questions, chronicle, clock, log } = parts;
    if (Object.keys({ ...profile.services, ...profile.addresses }).length === 0) {
      this.#runner = null;
      return;
    }
    const leaseMs = leaseMsOf(profile.timing);
    this.#runner = new ServiceRunner({
      me: profile.server,
      services: withoutFolders(profile.services, folders),
      leaseMs,
      addresses: profile.addresses,
      addressMs: profile.timing.peerTimeout,
      takesClients: () => pair.takesClients,
      programs: servicePrograms(profile, leaseMs, {
        clock,
        log,
        roomIn: (topic) => profile.mqtt.packetSizeMax - topic.length * 3 - ROOM_BYTES,
        publish: (topic, payload) => new Promise((done) => parts.publish(topic, payload, done)),
      }),
      questions,
      clock,
      log,
      role: () => roleOf(pair),
      registry: {
        port: this.#registry,
        name: registryName(profile),
        heartbeatMs: profile.registry.heartbeat,
        leaseMs: profile.registry.lease,
      },
      words: () => this.words(),
      lackOf: (name) => this.#needed.lackOf(name),
      filesOf: (name) => this.#needed.heededBy(name),
      tell: (happening) => chronicle.tell(happening),
      noted: (sight) => pair.looks.note('services', sight),
    });
    this.#runner.start();
  }

  stepped(): void {
    this.#runner?.stepped();
  }

  /** Stops the services while clients are still connected. */
  async leave(): Promise<void> {
    await this.#runner?.handover.stopServices('all');
  }

  async close(): Promise<void> {
    this.#needed.close();
    await this.#runner?.close();
  }

  get standings(): readonly HeldService[] {
    return this.#runner?.standings ?? [];
  }

  get addresses(): readonly AddressStanding[] {
    return this.#runner?.addresses ?? [];
  }

  /** Null if the registry is in a database, which members then use directly. */
  get pairRegistry(): PairRegistry | null {
    return this.#registry instanceof PairRegistry ? this.#registry : null;
  }

  /** Leaves a service of the registry to another server. Returns false if the service is not running here. */
  giveUp(name: string): boolean {
    return this.#runner?.giveUp(name) === true;
  }

  /** Returns true if the service is in this profile or in that of a member. */
  knows(service: string): boolean {
    return Object.hasOwn(this.#parts.profile.services, service) || this.pairRegistry?.knows(service) === true;
  }

  /** Stores an operator's command for a service on both servers. Returns null when this is done. */
  keepWord(name: string, word: Word): Promise<Refusal | null> {
    const { changes } = this.#parts;
    return changes.inTurn(NOTE, () => {
      // Drops commands for services that are no longer in any profile.
      const known = Object.entries(this.words()).filter(([one]) => this.knows(one));
      return changes.write(NOTE, JSON.stringify({ ...Object.fromEntries(known), [name]: word }));
    });
  }

  /**
   * Stops services before a switchover, on whichever server has them, so that clients don't have to wait for that.
   * `stuck`: services that could not be stopped. `undo`: must be called if the switchover failed; the services then
   * continue where they were.
   */
  async makeWay(): Promise<Readonly<{ stuck: readonly string[]; undo: () => Promise<void> }>> {
    const { state } = this.#parts.pair;
    const handover = this.#runner?.handover;
    if (handover === undefined || (state !== 'ACTIVE' && state !== 'PASSIVE'))
      return { stuck: [], undo: () => Promise.resolve() };
    if (state === 'PASSIVE')
      return { stuck: await handover.stopPeerServices(), undo: () => handover.cancelOnPeer() };
    return { stuck: await handover.stopServices('role'), undo: () => Promise.resolve(handover.cancel()) };
  }

  /** Returns the operators' commands for services. */
  words(): Words {
    const text = this.#parts.notes.read(NOTE);
    if (text !== this.#kept.text)
      this.#kept = { text, words: text === null || text === '' ? {} : (JSON.parse(text) as Words) }; // Written by `keepWord`.
    return this.#kept.words;
  }
}

function registryName({ registry: { name, kind }, pair, server }: Profile): string {
  if (name === '') return `${pair.name}/${server}`;
  // Adds the server to the name, because both profiles may contain the same name and the registry of the pair does
  // not check this.
  return kind === 'pair' ? memberId(name, server) : name;
}

function registryOf({ profile, pair, questions, notes, clock }: ServicesParts): Registry {
  const { kind, heartbeat } = profile.registry;
  const name = registryName(profile);
  if (kind === 'pair')
    return new PairRegistry({
      me: name,
      questions,
      notes,
      clock,
      term: () => (pair.takesClients ? (pair.memory.claim?.epoch ?? null) : null),
      patienceMs: heartbeat,
    });
  return databaseRegistry(profile, kind, { name, pair: profile.pair.name });
}

function roleOf({ state, memory: { me, claim, confirmed, attempted } }: PairDriver): Role {
  const other = otherServer(me);
  return {
    token: serves(state) ? (claim?.epoch ?? null) : null,
    isAlone:
      confirmed !== null && [confirmed.inSync, ...attempted].every((inSync) => inSync[other] === undefined),
    isJoining: state === 'PASSIVE_SYNC',
  };
}
