/** Assembles the features, the monitoring and the operators' tools around a server that was just opened. */
import { hostname } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { required, type Clock, type Log, type Random } from '../base/index.ts';
import type { EventPayload } from '../core/events/index.ts';
import { frequentRepairsText } from '../core/verdict/index.ts';
import { isStartedAgain } from '../io/arbitration/index.ts';
import { openEventFile, PairLogFile } from '../io/events/index.ts';
import { enabledListeners, plainAddress, sendTickleAcks } from '../io/net/index.ts';
import { memoryLimit } from '../io/system/index.ts';
import { NodeScrypt } from '../io/passwords/index.ts';
import {
  isLoopbackHost,
  lockLocation,
  version,
  type Profile,
  type ProfileRequest,
  type RunningProfile,
  secretFaults,
} from '../profile/index.ts';
import { HashSemaphore, PasswordVerifier } from '../runtime/access/index.ts';
import { CheckGuard } from '../runtime/monitor/index.ts';
import { profileQueues } from '../runtime/queues/index.ts';
import { ServerCore } from '../runtime/server/index.ts';
import type { MemoryReport } from '../reports/index.ts';
import { isVirgin, TOLERATED_MS } from '../core/pair/index.ts';
import { recordCommand } from './api/admin-endpoint.ts';
import type { Endpoints } from './api/endpoints.ts';
import { recordInterrupted } from './api/message-audit.ts';
import { AddressMonitor } from './clients/address-monitor.ts';
import { AwayTimes } from './clients/away-times.ts';
import { ClientWaits } from './clients/client-waits.ts';
import { openDirectory } from './clients/open-directory.ts';
import { UserRemoval } from './clients/user-removal.ts';
import { withCommitTimeout } from './commit-timeout.ts';
import { ruleFindings } from './doctor/rule-checks.ts';
import { MetadataUpdates } from './metadata-updates.ts';
import { ArchiveRegistry } from './monitoring/archive-registry.ts';
import { ProblemMonitor } from './monitoring/problem-monitor.ts';
import { AccessBatches } from './operators/access-batches.ts';
import { DirectoryOperators } from './operators/directory-operators.ts';
import { EndedSessions, openEndedSessionsFile } from './operators/ended-sessions.ts';
import { OperatorAccounts } from './operators/operator-accounts.ts';
import { openTrustedAddresses } from './operators/trusted-addresses.ts';
import { latestEvents, withCopies } from './api/events.ts';
import { peerAdminClient } from './peer-client.ts';
import type { ServerContext } from './context.ts';
import { EventRecorder } from './monitoring/event-recorder.ts';
import { EventReplication } from './monitoring/event-replication.ts';
import { DeadConnections } from './clients/dead-connections.ts';
import type { ListenerSet } from './clients/listeners.ts';
import { openDoctor, PauseMonitor, whyNoResets } from './doctor/index.ts';
import { whyProgramFails } from './program-check.ts';
import { LimitMonitor } from './monitoring/limit-monitor.ts';
import { NameMonitor } from './monitoring/name-monitor.ts';
import { StatusCollector } from './monitoring/status-collector.ts';
import { PairEvents } from './monitoring/pair-events.ts';
import { PendingRestore } from './monitoring/pending-restore.ts';
import { SalvageMonitor } from './monitoring/salvage-monitor.ts';
import { DropMonitor } from './monitoring/drop-monitor.ts';
import {
  allQueueReports,
  isManaged,
  neededReportsOf,
  queueReportsOf,
  sharedQueueNames,
} from './api/declared-queues.ts';
import { DeclaredQueueMonitor } from './monitoring/declared-queue-monitor.ts';
import { ClientQueueMonitor } from './monitoring/client-queue-monitor.ts';
import { createInternalPublish } from './internal-publish.ts';
import { fileWatcher, openSettings } from './settings/open-settings.ts';
import { MemoryPlan } from './memory-plan.ts';
import { PermittedProfile } from './quarantine/permitted-profile.ts';
import { previewSettings } from './preview/index.ts';
import { ProfileThread } from './settings/profile-thread.ts';
import { historyFileIn } from './settings/settings-history.ts';
import { ReadinessMonitor } from './readiness/index.ts';
import { CaKey } from './replacement/ca-key.ts';
import { Retirement } from './retirement/retirement.ts';
import { TakeoverTimer } from './monitoring/takeover-timer.ts';
import { Trends } from './monitoring/trends.ts';
import { briefStatusOf } from './api/status.ts';
import { WorstQueues } from './monitoring/worst-queues.ts';
import { HistoryFile } from './queues/history-file.ts';
import { HistoryReplication } from './queues/history-replication.ts';
import { QueueMeter } from './queues/queue-meter.ts';
import { queueNamed, monitoredSubscriptions } from './queues/shared-subscriptions.ts';
import { PairStatusFeed } from './web/pair-status-feed.ts';
import { WebSessions } from './web/web-sessions.ts';
import { otherPageOf } from './web-addresses.ts';
import { ServerServices } from '../features/services/server/index.ts';
import { openRepositories, updateRepositoryRole } from '../features/repositories/server/index.ts';
import { openTriggers, reportingRole } from '../features/alerts/server/index.ts';
import { withTimeout, type LineProbe, type PeerRpc } from '../ports/index.ts';
import { ForwardMonitor, pollStandbyForwards } from '../features/forwards/server/index.ts';
import { readFile, stat } from '../io/side-process/index.ts';
import { giveWitnessKeys } from './settings/witness-keys.ts';

/** A stop waits this long for a disk that does not take the last events. */
const CLOSE_MS_MAX = 1_000;

export type AssemblyDeps = Readonly<{
  /** The profile at the start. Only for keys that need a restart. */
  profile: Profile;
  running: RunningProfile;
  memory: () => MemoryReport;
  source: ProfileRequest;
  /** Called when settings were applied that wait for the next start. */
  onPending?: (() => void) | undefined;
  forwards: ServerContext['forwards'];
  clients: ListenerSet;
  pauses: PauseMonitor;
  rpc: PeerRpc;
  openLineProbe: () => LineProbe;
  semaphore: HashSemaphore;
  /** Bytes that wait to be sent to the other server. */
  backlog: () => number;
  stop: ServerContext['stop'];
  machines: ServerContext['machines'];
  dropPeer: ServerContext['dropPeer'];
  /** Registers what must be closed when the server stops. That happens in reverse order. */
  closeLater: (close: () => void | Promise<void>) => void;
  clock: Clock;
  random: Random;
  log: Log;
}>;

/** Must be called before the pair starts. */
export function assemble(opened: ServerCore, deps: AssemblyDeps): ServerContext {
  const { profile, running, forwards, pauses, rpc, closeLater, clock, random, log } = deps;
  const { certificates } = deps.clients;
  // Some parts call others that are created after them.
  const late: { server: ServerContext | null } = { server: null };
  const { broker, replication, connections, declarations, drops, metadata, pair, quarantine } = opened;
  closeLater(() => replication.close());
  const eventFile = openEventFile(profile.store.path, log);
  closeLater(() => eventFile.close());
  const pairLog = new PairLogFile({ directory: profile.store.path, clock, log });
  closeLater(() => withTimeout(clock, CLOSE_MS_MAX, pairLog.add([])));
  const eventReplication = new EventReplication({ file: pairLog, rpc, clock });
  closeLater(() => eventReplication.update(null));
  const recorder = new EventRecorder({
    server: profile.server,
    clock,
    onRecorded: (event) => {
      eventFile.add(event);
      eventReplication.add(event);
    },
    onEvent: (event) => {
      late.server?.triggers.onEvent(event);
      if (event.type !== 'problem') late.server?.statusFeed.onEvent(event);
    },
  });
  closeLater(() => recorder.close());
  const emit = (payload: EventPayload): void => void recorder.emit(payload);
  closeLater(() => metadata.close());
  const changes = new MetadataUpdates(metadata, { replication: opened.replication, clock });
  const guard = new CheckGuard(clock, log);
  const common = { profile, running, pair, rpc, metadata, changes, recorder, guard, clock, random, log };
  const repositories = openRepositories({ ...common, backlog: deps.backlog });
  closeLater(() => repositories.close());
  const queueMonitor = new ClientQueueMonitor({
    ...common,
    settings: () => {
      const { triggers, mqtt } = running.current;
      return { triggers, limits: { messages: mqtt.queueMessagesMax, bytes: mqtt.queueSizeMax } };
    },
    broker,
    sessions: () => connections.sessions(),
  });
  running.onChange(
    async ({ queues, virtualTopics, queueSettings, autoQueues, durableSubscriptions }, previous) => {
      opened.upgradeHoldChanged();
      opened.setAutoQueues(autoQueues);
      opened.setDurableSubscriptions(durableSubscriptions);
      if (!isDeepStrictEqual([queues, queueSettings], [previous.queues, previous.queueSettings]))
        await withCommitTimeout(
          { replication: opened.replication, clock },
          opened.setQueues(profileQueues({ queues, virtualTopics }), queueSettings),
        );
    },
  );
  const queueMeter = new QueueMeter({
    areCommitsStalled: () => (pair.status().replication?.stalledMs ?? 0) >= TOLERATED_MS,
    broker,
    connections,
    guard,
    clock,
  });
  const historyFile = new HistoryFile({
    history: queueMeter.history,
    directory: profile.store.path,
    clock,
    log,
  });
  closeLater(() => withTimeout(clock, CLOSE_MS_MAX, historyFile.close()).then(() => undefined));
  const historyReplication = new HistoryReplication({
    ...{ rpc, clock },
    history: queueMeter.history,
    exists: (name) => queueNamed(broker, name) !== null,
    pairTime: () => queueMeter.now(),
  });
  closeLater(() => historyReplication.update('STOPPED'));
  const declaredQueueMonitor = new DeclaredQueueMonitor({
    ...common,
    *queues(needsReport) {
      yield* neededReportsOf(
        {
          broker,
          drops,
          queueMeter,
          resolver: opened.resolver,
          profile: running.current,
        },
        needsReport,
      );
      yield* monitoredSubscriptions(broker, queueMeter);
    },
    triggers: () => running.current.triggers,
    pairTime: () => queueMeter.now(),
  });
  const declared = (): string[] => broker.queues.all().map(({ name }) => name);
  const originOf = (name: string) => broker.queues.get(name)?.origin;
  const sourcesOf = (name: string) => {
    const queue = broker.queues.get(name);
    return queue === null ? undefined : opened.resolver.explain(queue).sources;
  };
  const dropMonitor = new DropMonitor({ ...common, drops, queues: declared, originOf, sourcesOf });
  drops.onEnded = ({ name, origin }) => dropMonitor.flush(name, origin);
  const forwardMonitor = new ForwardMonitor({
    ...common,
    triggers: () => running.current.triggers,
    profilesDiffer: () => late.server?.settings.differs('forwards') === true,
    forwards,
    dropMonitor,
  });
  const unreachable = () => Object.fromEntries(late.server?.readiness.whyUnready('forward') ?? []);
  closeLater(pollStandbyForwards({ ...common, forwards, unreachable }));
  const publish = createInternalPublish(opened, clock);
  const permitted = new PermittedProfile({ running, quarantine, metadata });
  const triggers = openTriggers({ ...common, running: permitted.running, publish });
  closeLater(() => triggers.close());
  const salvage = new SalvageMonitor({
    ...common,
    repair: opened.repair,
    replication,
    server: profile.server,
    root: profile.store.path,
  });
  closeLater(() => salvage.close());
  opened.repair.onEvent = ({ what, why }) => {
    const disk =
      what === 'repaired'
        ? frequentRepairsText(profile.server, replication.replica.integrity.record.repairs, clock.wall())
        : null;
    common.recorder.emit({
      type: 'store',
      fields: { what, why: disk === null ? why : `${why}. ${disk} Replace its disk.` },
    });
    if (what === 'given up') salvage.lossesChanged();
  };
  const { memory } = deps;
  const caKey = new CaKey({ ...common, profileFile: deps.source.file });
  // A server that is catching up may not know of a quarantine yet.
  const mayConnect = (): boolean => quarantine.current === null && pair.state !== 'PASSIVE_SYNC';
  const doctor = openDoctor({
    ...common,
    mayConnect,
    peerHost: () => deps.machines.peerAddress.host,
    openLineProbe: deps.openLineProbe,
    caKey: () => caKey.state(),
    version,
    healthChecks: () => pair.health.all(),
    addresses: () => services.addresses,
    access: () => broker.access,
    ruleFindings: () =>
      ruleFindings({ broker, clock, access: opened.access, amqp: opened.amqp, profile: running.current }),
    pauses: () => pauses.longest(),
    memory,
    certificates: () => certificates.flatMap(({ current }) => current.expiries),
    emit,
  });
  const services = new ServerServices({
    ...common,
    running: permitted.running,
    isActive: () => pair.takesClients && quarantine.current === null,
    publish,
    repositories,
  });
  closeLater(() => services.close());
  closeLater(() => doctor.close());
  const deadConnections = deadConnectionsOf(deps, services);
  closeLater(() => deadConnections.update('neither'));
  const takeovers = new TakeoverTimer({
    server: profile.server,
    site: lockLocation(profile.lock),
    events: async () => (await late.server?.events.latest()) ?? { events: [] },
    emit: (payload, at) => void recorder.emit(payload, at),
  });
  const awayTimes = new AwayTimes({
    metadata,
    outageMs: () => takeovers.last?.unservedMs ?? null,
    isAnyClientAway: () => connections.stats().detachedSessions > 0,
  });
  connections.onClaimed = (at) => awayTimes.onClaimed(at);
  const trends = new Trends({ counts: () => (pair.takesClients ? connections.stats() : null), clock });
  closeLater(() => trends.close());
  const batches = new AccessBatches({ clock, emit });
  closeLater(() => batches.close());
  const secret = Buffer.from(random.id() + random.id(), 'hex');
  const time = (): number => connections.knownPairTime() ?? clock.wall();
  const directory = openDirectory(opened, { ...common, time });
  closeLater(() => directory.close());
  const endedSessions = new EndedSessions({
    ...common,
    file: openEndedSessionsFile(profile.store.path),
    time,
    isActive: () => pair.takesClients && !connections.isDraining,
  });
  closeLater(() => endedSessions.close());
  const directoryOperators: DirectoryOperators = new DirectoryOperators({
    ...{ directory, endedSessions, time, clock, log },
    options: () => running.current.ldap,
    isReady: () => webSessions.isReady,
  });
  const operators = new OperatorAccounts({
    directoryOperators,
    metadata,
    changes,
    mayLackState: () => {
      const { replica } = replication;
      if (pair.takesClients || pair.state === 'PASSIVE') return false;
      return (
        pair.state === 'PASSIVE_SYNC' || isVirgin(replica.view()) || replica.appliedSeq < replica.lastSeq
      );
    },
    time,
    passwordVerifier: new PasswordVerifier(new NodeScrypt(), secret, deps.semaphore),
    trustedAddresses: openTrustedAddresses(profile.store.path),
    clock,
    log,
  });
  const webSessions = new WebSessions({
    secret: () => running.current.pair,
    metadata,
    operators,
    directoryOperators,
    endedSessions,
    time,
  });
  const other = peerAdminClient(running);
  const started = (): ServerContext => required(late.server, 'the parts of a server that has started');
  const worstQueues = new WorstQueues({
    names: () => sharedQueueNames(started()),
    reports: (names) => queueReportsOf(started(), names),
    pairTime: () => connections.knownPairTime() ?? clock.wall(),
    isActive: () => pair.takesClients,
    clock,
  });
  closeLater(() => worstQueues.close());
  const limits = new LimitMonitor(
    () => ({
      ...started(),
      accepted: deps.clients.limits,
      isManaged,
      operators,
    }),
    common,
  );
  deps.clients.limits.onFull = () => broker.refusingLimits.add('mqtt.connectionsMax');
  const whileActive = [queueMonitor, queueMeter, declaredQueueMonitor, dropMonitor, forwardMonitor, limits];
  for (const one of whileActive) closeLater(() => one.update(false));
  // A long answer must not hold up the short ones, so it has its own connection.
  const lister = peerAdminClient(running);
  const statusFeed = new PairStatusFeed({
    server: profile.server,
    name: profile.pair.name,
    otherPage: otherPageOf(profile),
    own: () => briefStatusOf(started()),
    allQueues: async (of) =>
      of.server === profile.server
        ? allQueueReports(started())
        : lister.withAllQueues(of).then(
            (all) => all && (all.queues ?? []),
            () => null,
          ),
    other: (ms) => other.status(ms).catch(() => null),
    conditions: () => recorder.conditions,
    clock,
  });
  closeLater(() => statusFeed.close());
  const problems = new ProblemMonitor({
    ...common,
    pair: () => statusFeed.overview(),
    refresh: () => void statusFeed.current(),
  });
  closeLater(() => problems.update(false));
  const profileFile = new ProfileThread(deps.source);
  const settings = openSettings({
    ...common,
    file: profileFile,
    preview: (before, next) =>
      previewSettings(
        {
          ...{ broker, connections, directory, clock },
          ...{
            access: opened.access,
            amqp: opened.amqp,
            resolver: opened.resolver,
            destinations: opened.destinations,
          },
          isCurrent: opened.replication.formats.isCurrent,
          certificates: deps.clients.certificatesByListener,
          connectionsMaxOf: (one) => new MemoryPlan(memoryLimit(one.memory.sizeMax)).mqtt(one).connectionsMax,
        },
        { running: running.current, before, next },
      ),
    historyFile: historyFileIn(profile.store.path),
    onPending: deps.onPending,
    // A tunnel to another machine starts at a loopback address too.
    machine: isLoopbackHost(profile.peer.host) ? hostname() : undefined,
    hasFileChanged: fileWatcher(deps.source.file),
    secretFaults: (of) => secretFaults(of, { file: deps.source.file }, { readFile, stat }),
    setWitnessKeys: (next) => giveWitnessKeys(running.current, next),
    tryForward: (next, name) => forwards.testConnection(name, next.forwards),
    record: (why, by) =>
      emit({
        type: 'order',
        fields: { order: 'profile', why, by, outcome: 'done' },
        command: { result: 'done' },
      }),
  });
  closeLater(settings.close);
  const addressMonitor = new AddressMonitor({
    ...common,
    next: settings.next,
    whyUnusable: () => services.whyAddressUnusable,
    peerId: () => pair.peerHello?.incarnation ?? null,
    onResult: (result) => pair.health.record('addresses', result),
  });
  closeLater(() => addressMonitor.close());
  const readiness = new ReadinessMonitor({
    ...common,
    directory,
    mayConnect,
    next: settings.next,
    certificates: deps.clients.certificatesByListener,
  });
  closeLater(() => readiness.close());
  const retirement = new Retirement({
    ...{ pair, replication, connections, running, clock, log },
    tellPeer: (order) => peerAdminClient<Endpoints>(running).post('/retire', order),
    waitUntil: (condition, ms) => started().status.waitUntil(condition, ms),
    record: (order, by, why) => recordCommand({ recorder }, { order, why }, by, { kind: 'done' }),
  });
  recordInterrupted({ queueMessages: opened.queueMessages, recorder, eventReplication });
  late.server = {
    ...{ broker, replication, connections, declarations, drops, forwards, pair, quarantine },
    ...{ running, metadata, changes, recorder, services, queueMonitor, repositories, triggers, doctor },
    ...{ dropMonitor, takeovers, trends, batches, certificates, pairLog, eventReplication, clock, log },
    resolver: opened.resolver,
    settingsSweep: opened.settingsSweep,
    backlogs: opened.backlogs,
    amqp: opened.amqp,
    access: opened.access,
    destinations: opened.destinations,
    admission: opened.admission,
    publisher: opened.publisher,
    watches: opened.watches,
    queueMessages: opened.queueMessages,
    get profile() {
      return running.current;
    },
    memory,
    guard,
    limits,
    readiness,
    profileFile,
    settings,
    status: new StatusCollector({
      ...{ profile, pair, quarantine, clock, log },
      machines: deps.machines,
      retirement,
      names: new NameMonitor({ profile, clock }),
      restore: new PendingRestore({
        server: profile.server,
        root: profile.store.path,
        restored: quarantine.unusedRestore,
        lastSeq: replication.replica.lastSeq,
        log,
      }),
      onStatus: (status) => {
        // Updates the role first, because the server that is active now reports everything from here on.
        permitted.update();
        triggers.updateRole(reportingRole(pair, status));
        updateRepositoryRole(repositories, pair);
        eventReplication.update(pair.peerHello?.incarnation ?? null);
        recorder.update(status);
        retirement.update();
        salvage.update();
        problems.update(pair.state !== 'STOPPED');
        historyReplication.update(pair.state);
        for (const one of whileActive) one.update(pair.takesClients);
        deadConnections.update(pair.takesClients ? 'active' : pair.peerServes ? 'standby' : 'neither');
        takeovers.update(pair, clock.wall());
        directory.update(pair.takesClients);
        awayTimes.update(pair.takesClients);
        readiness.onTransition();
        statusFeed.onTransition(status);
        webSessions.ensureSigningKey(pair.takesClients);
      },
    }),
    archives: new ArchiveRegistry(common),
    retirement,
    awayTimes,
    directory,
    directoryOperators,
    salvage,
    repair: opened.repair,
    operators,
    webSessions,
    statusFeed,
    problems,
    queueMeter,
    worstQueues,
    clientWaits: new ClientWaits({
      ...common,
      connections,
      whyNoResets: () => whyNoResets(services.addresses),
    }),
    userRemoval: new UserRemoval({
      broker,
      connections,
      destinations: opened.destinations,
      options: profile.access,
      clock,
    }),
    events: new PairEvents({
      server: profile.server,
      own: async (bytesMax) =>
        withCopies({ pairLog, clock }, await latestEvents({ profile, recorder, pair }, bytesMax), bytesMax),
      other: (bytesMax) => other.events(bytesMax),
    }),
    isStartedAgain: isStartedAgain(),
    whyProgramFails: (isChecked) => whyProgramFails(profile.server, isChecked),
    stop: deps.stop,
    caKey,
    machines: deps.machines,
    dropPeer: deps.dropPeer,
    openLineProbe: deps.openLineProbe,
  };
  return late.server;
}

function deadConnectionsOf(
  { profile, clients, rpc, clock, log }: AssemblyDeps,
  services: ServerServices,
): DeadConnections {
  const floating = Object.entries(profile.addresses).map(
    ([name, { address }]) => [name, plainAddress(address)] as const,
  );
  const isHere = (name: string): boolean =>
    services.addresses.some((one) => one.name === name && one.is === 'here');
  return new DeadConnections({
    ...{ rpc, clock, log },
    own: clients.connections,
    send: sendTickleAcks,
    addresses: floating.map(([, address]) => address),
    isHeld: (held) => floating.some(([name, address]) => address === held && isHere(name)),
    ports: enabledListeners(profile.listeners).map(({ port }) => port),
  });
}
