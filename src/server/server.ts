/**
 * Runs one server from its profile: store, replication, pair, listeners for clients, admin API. Everything that
 * was opened is closed in reverse order, even if the start fails halfway.
 */
import { createHmac } from 'node:crypto';
import { getHeapStatistics } from 'node:v8';
import type { Log } from '../base/index.ts';
import type { Broker } from '../core/broker/index.ts';
import { incarnation, serves, type Sight } from '../core/pair/index.ts';
import { HttpQuestions, type WsChannel } from '../io/channel/index.ts';
import { NodeScrypt } from '../io/passwords/index.ts';
import { stopWaiting } from '../io/side/index.ts';
import { askForStopTime, SystemClock, SystemRandom, warmsUp, withSources } from '../io/system/index.ts';
import { endMsMax, version, type Profile, type ProfileRequest } from '../profile/index.ts';
import { AccessGate, HashPlaces } from '../runtime/access/index.ts';
import type { SelfKnowledge } from '../runtime/connections/index.ts';
import { Server } from '../runtime/server/index.ts';
import { openServerPorts } from './admin.ts';
import { assemble } from './assemble.ts';
import { forwardsPluginOf } from './watch/open-forwards.ts';
import { reload } from './orders/reload.ts';
import type { ServerParts } from './parts.ts';
import { easeCollector } from './collector.ts';
import { clientSide } from './clients/listeners.ts';
import { PauseWatch } from './doctor/index.ts';
import { dryRunsOf } from './dry-runs.ts';
import { watchOpenFiles } from './watch/open-files.ts';
import { peerReference } from './clients/peer-reference.ts';
import { channelOf, portsOf, settingsOf } from './ports.ts';
import { rehearse } from './rehearsal/index.ts';
import { beginLife } from './watch/life-sign.ts';
import { yieldsPlace } from './services/yields-place.ts';

/**
 * Timeout for a clean stop, which writes a last checkpoint and stops the lock keeper. After that, the process exits
 * anyway.
 */
const STOP_MS_MAX = 20_000;

/** Exit codes of `lockstep serve`. The command line has the table of all exit codes. */
const ENDED = { done: 0, stopped: 7, again: 142 } as const;

export type ServerRequest = Readonly<{
  profile: Profile;
  /** How the profile was loaded, so that the server can change its file. */
  source: ProfileRequest;
  log: Log;
  /**
   * The operator used `--new-pair`: a server with an empty store may found a pair alone. Source: PROTOCOL.md §2 None.
   */
  newPair: boolean;
}>;

export type RunningServer = Readonly<{
  /** Finishes open work, informs the other server, releases the lock and closes the store. Safe to repeat. */
  stop: (why: string) => Promise<void>;
  /** Reloads the certificates and shows the result on the console. */
  reload: (why: string) => Promise<void>;
  /** Fulfils with the exit code when the server has stopped, whatever the reason. */
  done: Promise<number>;
}>;

/** Fulfils when the server is running. Rejects with a coded error if it can't start, and then leaves nothing open. */
export async function runServer(request: ServerRequest): Promise<RunningServer> {
  const server = new ServerProcess(request);
  try {
    // If a disk fails during the start, the server stops permanently, and `start` may never settle.
    await Promise.race([server.start(), server.done]);
    return {
      stop: (why) => server.stop(why),
      reload: (why) => server.reload(why),
      done: server.done,
    };
  } catch (failure) {
    await server.closeAll();
    throw failure;
  }
}

class ServerProcess {
  readonly #request: ServerRequest;
  readonly #clock = new SystemClock();
  readonly #random = new SystemRandom();
  readonly #incarnation = incarnation(this.#random.id());
  readonly #questions: HttpQuestions;
  readonly #channel: WsChannel;
  readonly #opened: (() => Promise<void>)[] = [];
  /** Limits how many passwords of clients and operators are hashed at the same time. */
  readonly #places = new HashPlaces();
  /** Set during the start, before the pair takes its first step. */
  #parts: ServerParts | null = null;
  #end: (code: number) => void = () => undefined;
  readonly done: Promise<number> = new Promise((resolve) => (this.#end = resolve));
  #ending: Promise<void> | null = null;

  constructor(request: ServerRequest) {
    this.#request = request;
    const { pair, peer } = request.profile;
    this.#questions = new HttpQuestions({
      incarnation: this.#incarnation,
      pairName: pair.name,
      secret: pair.secret,
      peer: { host: peer.host, port: peer.port },
      known: () => {
        const hello = this.#parts?.pair.peerHello ?? null;
        return hello === null ? null : { incarnation: hello.incarnation, answers: hello.answers ?? [] };
      },
    });
    this.#channel = channelOf({
      profile: request.profile,
      questions: this.#questions,
      incarnation: this.#incarnation,
      clock: this.#clock,
      random: this.#random,
      log: request.log,
    });
  }

  async start(): Promise<void> {
    const { profile, log } = this.#request;
    const [clock, random] = [this.#clock, this.#random];
    this.#closeLater(easeCollector(clock));
    const clients = await clientSide({ profile, clock, log });
    const { listeners, limits } = clients;
    const dryRuns = warmsUp() ? dryRunsOf(() => this.#parts?.pair ?? null, log) : null;
    const pauses = new PauseWatch({ profile, clock, state: () => this.#parts?.pair.state ?? 'STOPPED' });
    this.#closeLater(() => pauses.close());
    const forwards = forwardsPluginOf(
      profile,
      () => this.#parts?.replication.replica.store.identity.pairId ?? '',
    );
    const opened = await Server.open(
      settingsOf(profile, {
        incarnation: this.#incarnation,
        answers: () => this.#questions.subjects,
        plugins: [forwards],
        mayFoundAlone: this.#request.newPair,
        access: (users) => this.#access(users),
        clients: { peerReference: (client) => peerReference(profile, client), self: this.#self() },
      }),
      portsOf({ profile, clock, random, log, channel: this.#channel, listeners, pauses }),
      {
        stepped: () => {
          this.#parts?.services.stepped();
          this.#parts?.standing.stepped();
          dryRuns?.();
        },
        yields: (why) => {
          if (this.#parts !== null) void yieldsPlace(this.#parts, why);
        },
        failed: (why, over) => this.#stopForGood(why, over),
      },
    );
    const { pair } = opened;
    const parts = assemble(opened, {
      ...{ profile, clients, pauses, clock, random, log },
      source: this.#request.source,
      forwards: forwards.admin,
      questions: this.#questions,
      places: this.#places,
      backlog: () => this.#channel.backlog(),
      stop: (why, again) => this.stop(why, again),
      closeLater: (close) => this.#closeLater(close),
    });
    this.#parts = parts;
    const { chronicle } = parts;
    this.#closeLater(await beginLife({ directory: profile.store.path, version, clock, chronicle }));
    for (const port of await openServerPorts(parts)) this.#closeLater(() => port.close());
    const noted = (sight: Sight): void => pair.looks.note('descriptors', sight);
    this.#closeLater(await watchOpenFiles({ limits, clock, log, noted }));
    await pair.start();
    // Rehearses only while this server is still looking for the other one.
    const goesOn = (): boolean => this.#ending === null && !serves(pair.state);
    if (!goesOn() || !warmsUp()) return;
    const rehearsed = rehearse({ profile, goesOn, clock, random, log });
    // Waits for the rehearsal, so that its temporary stores are removed before this server stops.
    this.#closeLater(() => rehearsed.then(() => undefined));
  }

  #closeLater(close: () => void | Promise<void>): void {
    this.#opened.push(async () => close());
  }

  stop(why: string, again = false): Promise<void> {
    this.#ending ??= this.#stopCleanly(why, again);
    return this.#ending;
  }

  async reload(why: string): Promise<void> {
    if (this.#parts !== null) await reload(this.#parts, why);
  }

  async closeAll(): Promise<void> {
    for (const close of this.#opened.reverse().splice(0)) await close();
  }

  async #stopCleanly(why: string, again: boolean): Promise<void> {
    const began = this.#clock.now();
    stopWaiting();
    this.#parts?.chronicle.tell({ type: 'server', fields: { what: 'stopping', version, why } });
    const endMs = endMsMax(this.#request.profile.services);
    if (endMs > 0) askForStopTime(endMs + STOP_MS_MAX * 2);
    await this.#parts?.services.leave();
    const clean = (async () => {
      await this.#parts?.pair.stop(why);
      await this.closeAll();
    })();
    await Promise.race([clean, this.#after(STOP_MS_MAX)]);
    this.#request.log.say({
      level: 'info',
      text: `Stopped after ${Math.round(this.#clock.now() - began)} ms: clients disconnected, lock released, store closed`,
    });
    this.#end(again ? ENDED.again : ENDED.done);
  }

  /**
   * Stops this process after a failure from which it can't recover. The lock is released, and the store stays as it
   * is.
   */
  #stopForGood(why: string, over: Promise<void>): void {
    this.#request.log.say({
      level: 'error',
      code: 'LS_SERVER_STOPPED',
      text: `This server stops to protect the messages: ${withSources(why)}`,
    });
    this.#ending ??= over.then(() => this.#end(ENDED.stopped));
  }

  #self(): SelfKnowledge {
    return {
      version,
      // Includes buffers, because they contain the messages and are not in V8's heap.
      heapBytes: () => {
        // `process.memoryUsage` opens a file, and fails if this process has reached its limit for open files.
        const { used_heap_size: heap, external_memory: buffers } = getHeapStatistics();
        return heap + buffers;
      },
      pair: () => this.#parts?.standing.pairSight() ?? null,
    };
  }

  #access(broker: Broker): AccessGate {
    const { profile } = this.#request;
    return new AccessGate({
      state: () => broker.access,
      options: profile.access,
      hashing: new NodeScrypt(),
      places: this.#places,
      key: Buffer.from(this.#random.id() + this.#random.id(), 'hex'),
      decoyKey: createHmac('sha256', profile.pair.secret).update('lockstep scram 1').digest(),
      nonce: () => this.#random.id(),
    });
  }

  #after(ms: number): Promise<void> {
    return new Promise((resolve) => this.#clock.after(ms, resolve));
  }
}
