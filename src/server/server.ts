/**
 * Runs one server from its profile: store, replication, pair, listeners for clients, admin API. Everything that
 * was opened is closed in reverse order, even if the start fails halfway.
 */
import { MemoryWatch } from './monitoring/memory-watch.ts';
import { MemoryPlan } from './memory-plan.ts';
import { createHmac } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { getHeapStatistics } from 'node:v8';
import { virtualTopicsFrom, type Log } from '../base/index.ts';
import type { Broker } from '../core/broker/index.ts';
import { incarnation, serves, type CheckResult } from '../core/pair/index.ts';
import { HttpPeerRpc, type WsChannel } from '../io/backchannel/index.ts';
import { NodeScrypt } from '../io/passwords/index.ts';
import { stopWaiting } from '../io/side-process/index.ts';
import {
  extendSystemdTimeout,
  SystemClock,
  SystemRandom,
  isWarmUpEnabled,
  withSources,
  memoryLimit,
  memorySampler,
} from '../io/system/index.ts';
import { platform } from '../io/platform/index.ts';
import { withTimeout } from '../ports/index.ts';
import {
  RunningProfile,
  version,
  type Profile,
  type ProfileRequest,
  type ProfileListener,
} from '../profile/index.ts';
import { AccessController, HashSemaphore } from '../runtime/access/index.ts';
import type { SysInfoSource } from '../runtime/connections/index.ts';
import { readRestoreNote } from '../rescue/index.ts';
import { ServerCore } from '../runtime/server/index.ts';
import { addressLogger } from './address-lines.ts';
import { openAdminPorts } from './admin.ts';
import { assemble } from './assemble.ts';
import { forwardsPluginOf } from '../features/forwards/server/index.ts';
import { reloadCertificates } from './api/reload.ts';
import type { ServerContext } from './context.ts';
import { collectGarbage, tuneGc } from './gc-tuning.ts';
import { dottedPrefixesOf, createClientListeners, setListenerLimits } from './clients/listeners.ts';
import { PauseMonitor } from './doctor/index.ts';
import { createTakeoverWarmUp } from './takeover-warm-up.ts';
import { monitorCertificates } from './monitoring/certificate-monitor.ts';
import { monitorOpenFiles } from './monitoring/open-files.ts';
import { peerReference } from './clients/peer-reference.ts';
import { channelOf, hasArchive, inFlightBytesOf, portsOf, settingsOf, trailOf } from './adapters.ts';
import { warmUpServer } from './warm-up/index.ts';
import { startCrashMarker } from './monitoring/crash-marker.ts';
import { Machines } from './replacement/machines.ts';
import { autoSwitchover } from './auto-switchover.ts';

/**
 * Timeout for a clean stop, which writes a last checkpoint and stops the lock keeper. After that, the process exits
 * anyway.
 */
const STOP_MS_MAX = 20_000;

/** Exit codes of `lockstep serve`. The command line has the table of all exit codes. */
const EXIT_CODES = { done: 0, stopped: 7, again: 142 } as const;

export type ServerRequest = Readonly<{
  profile: Profile;
  /** How the profile was loaded, so that the server can change its file. */
  source: ProfileRequest;
  log: Log;
  /**
   * The operator used `--new-pair`: a server with an empty store may found a pair alone. Source: PROTOCOL.md §2 None.
   */
  newPair: boolean;
  /** Gets each changed profile, before any part of the server does. */
  onChange?: ProfileListener;
  /** Called when settings were applied that wait for the next start. */
  onPending?: () => void;
  /** Called once, when the pair has the current format. */
  onCurrent?: () => void;
  /** Called when the server has to stop to protect the messages, even if it is stopping already. */
  onFatalError?: () => void;
}>;

export type RunningServer = Readonly<{
  /** Finishes open work, informs the other server, releases the lock and closes the store. Safe to repeat. */
  stop: (why: string) => Promise<void>;
  /** Reloads the certificates and logs the result. */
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
  readonly #running: RunningProfile;
  readonly #clock = new SystemClock();
  readonly #random = new SystemRandom();
  readonly #incarnation = incarnation(this.#random.id());
  readonly #machines: Machines;
  readonly #rpc: HttpPeerRpc;
  readonly #channel: WsChannel;
  readonly #opened: (() => Promise<void>)[] = [];
  /** Limits how many passwords of clients and operators are hashed at the same time. */
  readonly #semaphore = new HashSemaphore();
  /** Set during the start, before the pair takes its first step. */
  #context: ServerContext | null = null;
  #logAddresses: (() => void) | null = null;
  #end: (code: number) => void = () => undefined;
  readonly done: Promise<number> = new Promise((resolve) => (this.#end = resolve));
  #stopping: Promise<void> | null = null;

  constructor(request: ServerRequest) {
    this.#request = request;
    this.#running = new RunningProfile(request.profile);
    if (request.onChange !== undefined) this.#running.onChange(request.onChange);
    const { pair } = request.profile;
    this.#machines = new Machines(request.profile, request.source.file);
    this.#rpc = new HttpPeerRpc({
      incarnation: this.#incarnation,
      pairName: pair.name,
      secret: () => this.#running.current.pair,
      peer: this.#machines.peerAddress,
      peerInfo: () => {
        const hello = this.#context?.pair.peerHello ?? null;
        return hello === null ? null : { incarnation: hello.incarnation, answers: hello.answers ?? [] };
      },
    });
    this.#channel = channelOf({
      profile: request.profile,
      running: this.#running,
      rpc: this.#rpc,
      machines: this.#machines,
      incarnation: this.#incarnation,
      clock: this.#clock,
      random: this.#random,
      log: request.log,
    });
  }

  async start(): Promise<void> {
    const { profile, log } = this.#request;
    const [clock, random] = [this.#clock, this.#random];
    const memory = new MemoryPlan(memoryLimit(profile.memory.sizeMax));
    this.#closeLater(tuneGc(clock, memory.collectedBytesMax));
    const allocator = platform.allocator();
    if (memory.isSmall) allocator?.releaseLargeAtOnce();
    const notice = memory.noticeFor(profile);
    if (notice !== null) log.write({ level: 'info', text: notice });
    const clients = await createClientListeners({
      profile: { ...profile, mqtt: memory.mqtt(profile) },
      clock,
      log,
    });
    const { listeners, limits } = clients;
    const takeoverWarmUp = isWarmUpEnabled()
      ? createTakeoverWarmUp(() => this.#context?.pair ?? null, log)
      : null;
    const pauses = new PauseMonitor({ profile, clock, state: () => this.#context?.pair.state ?? 'STOPPED' });
    this.#closeLater(() => pauses.close());
    const forwards = forwardsPluginOf(
      this.#running,
      clock,
      () => this.#context?.replication.replica.store.identity.pairId ?? '',
    );
    const opened = await ServerCore.open(
      settingsOf(profile, memory, {
        incarnation: this.#incarnation,
        answers: () => this.#rpc.subjects,
        plugins: [forwards],
        // The step can't be undone, so the key also counts if it is only in the file.
        holdsUpgrade: () =>
          [this.#running.current, this.#context?.settings.next()].some(
            (one) => one !== undefined && one.store.keepCompatibleWith !== 'none',
          ),
        hasArchive: () => hasArchive(this.#running.current),
        trail: () => trailOf(this.#running.current),
        restored: readRestoreNote(profile.store.path),
        mayFoundAlone: this.#request.newPair,
        access: (users) => this.#access(users),
        clients: { peerReference: (client) => peerReference(profile, client), self: this.#self() },
      }),
      portsOf({
        profile,
        clock,
        random,
        log,
        channel: this.#channel,
        rpc: this.#rpc,
        listeners,
        pauses,
        generation: this.#machines.own,
        running: this.#running,
      }),
      {
        onTransition: () => {
          this.#context?.services.onTransition();
          this.#context?.status.onTransition();
          this.#context?.caKey.onTransition();
          this.#logAddresses?.();
          takeoverWarmUp?.();
        },
        yields: (why) => {
          if (this.#context !== null) void autoSwitchover(this.#context, why);
        },
        failed: (why, over) => this.#stopOnFatalError(why, over),
      },
    );
    const { pair } = opened;
    opened.replication.formats.whenCurrent(() => this.#request.onCurrent?.());
    this.#running.onChange((next, previous) => {
      opened.trail.update();
      const mqtt = memory.mqtt(next);
      if (isDeepStrictEqual(mqtt, memory.mqtt(previous))) return;
      setListenerLimits(clients, { mqtt });
      opened.setMqtt(mqtt, inFlightBytesOf(next));
    });
    const { connections } = opened;
    const watch = new MemoryWatch({
      ...{ connections, clock, log },
      limit: memory.limit,
      sample: memorySampler(memory.limit),
      collect: () => {
        collectGarbage();
        allocator?.releaseFreed();
      },
    });
    this.#closeLater(() => watch.close());
    limits.isMemoryShort = () => connections.memoryAlarm.isOn;
    const context = assemble(opened, {
      ...{ profile, clients, pauses, clock, random, log },
      memory: () => ({
        limit: memory.limit,
        state: connections.memoryGate.report(),
        alarm: watch.report(),
        deliveries: { ...connections.deliveryBudget.use, bytesMax: memory.deliveryBytesMax },
      }),
      running: this.#running,
      source: this.#request.source,
      onPending: this.#request.onPending,
      forwards: forwards.admin,
      rpc: this.#rpc,
      openLineProbe: () => this.#rpc.openLineProbe(),
      semaphore: this.#semaphore,
      machines: this.#machines,
      dropPeer: (why) => this.#channel.drop(why),
      backlog: () => this.#channel.backlog(),
      stop: (why, again) => this.stop(why, again),
      closeLater: (close) => this.#closeLater(close),
    });
    this.#context = context;
    this.#machines.load();
    const { recorder } = context;
    this.#closeLater(await startCrashMarker({ directory: profile.store.path, version, clock, recorder }));
    const ports = await openAdminPorts(context);
    for (const port of ports) this.#closeLater(() => port.close());
    this.#logAddresses = addressLogger(context, ports.length > 1);
    const onResult = (result: CheckResult): void => pair.health.record('descriptors', result);
    this.#closeLater(await monitorOpenFiles({ limits, clock, log, onResult }));
    this.#closeLater(
      monitorCertificates(clients.certificates, context, (result) =>
        pair.health.record('certificates', result),
      ),
    );
    await pair.start();
    context.retirement.start();
    const role = () => (this.#stopping !== null ? 'stopping' : serves(pair.state) ? 'active' : 'standby');
    if (role() !== 'standby' || !isWarmUpEnabled()) return;
    let seenSeq = 0;
    const wasBusy = (): boolean => {
      const before = seenSeq;
      seenSeq = opened.replication.replica.appliedSeq;
      // The entries also stop when a takeover begins.
      const mayTakeOver = pair.state === 'PASSIVE' && pair.peerState !== 'ACTIVE';
      return seenSeq !== before || pair.state === 'PASSIVE_SYNC' || mayTakeOver;
    };
    const protocols = listeners.map(({ protocol }) => protocol);
    const warmedUp = warmUpServer({ profile, protocols, role, wasBusy, clock, random, log });
    // Waits for the warm-up, so that its temporary stores are removed before this server stops.
    this.#closeLater(() => warmedUp.then(() => undefined));
  }

  #closeLater(close: () => void | Promise<void>): void {
    this.#opened.push(async () => close());
  }

  stop(why: string, again = false): Promise<void> {
    this.#stopping ??= this.#stopCleanly(why, again);
    return this.#stopping;
  }

  async reload(why: string): Promise<void> {
    if (this.#context !== null) await reloadCertificates(this.#context, why);
  }

  async closeAll(): Promise<void> {
    for (const close of this.#opened.reverse().splice(0)) await close();
  }

  async #stopCleanly(why: string, again: boolean): Promise<void> {
    const began = this.#clock.now();
    stopWaiting();
    this.#context?.recorder.emit({ type: 'server', fields: { what: 'stopping', version, why } });
    const endMs = this.#context?.services.stopMsMax ?? 0;
    if (endMs > 0) extendSystemdTimeout(endMs + STOP_MS_MAX * 2);
    await Promise.all([this.#context?.services.stopAll(), this.#context?.eventReplication.flush()]);
    const clean = (async () => {
      await this.#context?.pair.stop(why);
      await this.closeAll();
    })();
    await withTimeout(this.#clock, STOP_MS_MAX, clean);
    this.#request.log.write({
      level: 'info',
      text: `Stopped after ${Math.round(this.#clock.now() - began)} ms: clients disconnected, lock released, store closed`,
    });
    this.#end(again ? EXIT_CODES.again : EXIT_CODES.done);
  }

  /**
   * Stops this process after a failure from which it can't recover. The lock is released, and the store stays as it
   * is.
   */
  #stopOnFatalError(why: string, over: Promise<void>): void {
    this.#request.onFatalError?.();
    this.#request.log.write({
      level: 'error',
      code: 'LS_SERVER_STOPPED',
      text: `This server stops to protect the messages: ${withSources(why)}`,
    });
    this.#stopping ??= over.then(() => this.#end(EXIT_CODES.stopped));
  }

  #self(): SysInfoSource {
    return {
      version,
      // Includes buffers, because they contain the messages and are not in V8's heap.
      heapBytes: () => {
        // `process.memoryUsage` opens a file, and fails if this process has reached its limit for open files.
        const { used_heap_size: heap, external_memory: buffers } = getHeapStatistics();
        return heap + buffers;
      },
      pair: () => this.#context?.status.sysPairView() ?? null,
    };
  }

  #access(broker: Broker): AccessController {
    const { profile } = this.#request;
    return new AccessController({
      state: () => broker.access,
      options: profile.access,
      queues: () => broker.queues,
      virtualTopicOf: virtualTopicsFrom(profile.virtualTopics),
      dottedPrefixes: dottedPrefixesOf(profile),
      hashing: new NodeScrypt(),
      semaphore: this.#semaphore,
      key: Buffer.from(this.#random.id() + this.#random.id(), 'hex'),
      decoyKey: () =>
        createHmac('sha256', this.#running.current.pair.secret).update('lockstep scram 1').digest(),
      nonce: () => this.#random.id(),
    });
  }
}
