/** Assembles the features, the monitoring and the operators' tools around a server that was just opened. */
import { present, type Clock, type Log, type Random } from '../base/index.ts';
import type { Happening } from '../core/events/index.ts';
import { isStartedAgain } from '../io/arbitration/index.ts';
import { openEventFile } from '../io/events/index.ts';
import { openListeners, plainAddress, sendTickleAcks } from '../io/net/index.ts';
import { NodeScrypt } from '../io/passwords/index.ts';
import { lockSite, version, type Profile, type ProfileRequest } from '../profile/index.ts';
import { HashPlaces, PasswordChecks } from '../runtime/access/index.ts';
import { Server } from '../runtime/server/index.ts';
import { ClientWaits } from './clients/client-waits.ts';
import { UserRemoval } from './clients/user-removal.ts';
import { NoteChanges } from './note-changes.ts';
import { AccessBatches } from './operators/access-batches.ts';
import { OperatorDesk } from './operators/operator-desk.ts';
import { homesIn } from './operators/operator-homes.ts';
import { latestEvents } from './orders/events.ts';
import { otherServerClient } from './other-server.ts';
import type { ServerParts } from './parts.ts';
import { Chronicle } from './watch/chronicle.ts';
import { DeadConnections } from './clients/dead-connections.ts';
import type { ClientSide } from './clients/listeners.ts';
import { openDoctor, PauseWatch, whyNoResets } from './doctor/index.ts';
import { OwnStanding } from './watch/own-standing.ts';
import { PairEvents } from './watch/pair-events.ts';
import { DropWatch } from './watch/drop-watch.ts';
import { queuesOf } from './orders/declared-queues.ts';
import { NamedQueueWatch } from './watch/named-queue-watch.ts';
import { QueueWatch } from './watch/queue-watch.ts';
import { publishing } from './publishing.ts';
import { ProfileThread } from './settings/profile-thread.ts';
import { TakeoverWatch } from './watch/takeover-watch.ts';
import { Trends } from './watch/trends.ts';
import { statusOf } from './orders/status.ts';
import { PairWatch } from './web/pair-watch.ts';
import { Passes } from './web/passes.ts';
import { otherPageOf } from './web/addresses.ts';
import { ServerServices } from './services/services.ts';
import { openRepositories, seeRole } from './services/repositories.ts';
import { openTriggers, tellingRole } from './watch/triggers.ts';

import type { PeerQuestions } from '../ports/index.ts';
import { openForwards } from './watch/open-forwards.ts';

export type AssemblyParts = Readonly<{
  profile: Profile;
  source: ProfileRequest;
  forwards: ServerParts['forwards'];
  clients: ClientSide;
  pauses: PauseWatch;
  questions: PeerQuestions;
  places: HashPlaces;
  /** Bytes that wait to be sent to the other server. */
  backlog: () => number;
  stop: ServerParts['stop'];
  /** Registers what must be closed when the server stops. That happens in reverse order. */
  closeLater: (close: () => void | Promise<void>) => void;
  clock: Clock;
  random: Random;
  log: Log;
}>;

/** Must be called before the pair starts. */
export function assemble(opened: Server, parts: AssemblyParts): ServerParts {
  const { profile, forwards, pauses, questions, closeLater, clock, random, log } = parts;
  const { certificates } = parts.clients;
  // Some parts call others that are created after them.
  const late: { server: ServerParts | null } = { server: null };
  const { broker, replication, connections, declarations, drops, notes, pair } = opened;
  closeLater(() => replication.close());
  const kept = openEventFile(profile.store.path, log);
  closeLater(() => kept.close());
  const chronicle = new Chronicle({
    server: profile.server,
    clock,
    told: (event) => kept.add(event),
    noticed: (event) => {
      late.server?.triggers.take(event);
      late.server?.watch.noticed(event);
    },
  });
  closeLater(() => chronicle.close());
  const tell = (happening: Happening): void => void chronicle.tell(happening);
  closeLater(() => notes.close());
  const changes = new NoteChanges(notes, clock);
  const common = { profile, pair, questions, notes, changes, chronicle, clock, random, log };
  const repositories = openRepositories({ ...common, backlog: () => parts.backlog() });
  closeLater(() => repositories.close());
  const queues = new QueueWatch({
    triggers: profile.triggers,
    limits: { messages: profile.mqtt.queueMessagesMax, bytes: profile.mqtt.queueSizeMax },
    broker,
    sessions: () => connections.sessions(),
    notes,
    chronicle,
    clock,
  });
  closeLater(() => queues.see(false));
  const namedQueues = new NamedQueueWatch({
    ...common,
    queues: () => queuesOf({ broker, drops, declarations, profile }),
  });
  closeLater(() => namedQueues.see(false));
  const declared = (): string[] => broker.queues.all().map(({ name }) => name);
  const dropWatch = new DropWatch({ ...common, drops, queues: declared });
  closeLater(() => dropWatch.see(false));
  const forwarding = openForwards({ ...common, triggers: profile.triggers, forwards, dropWatch });
  closeLater(forwarding.close);
  const triggers = openTriggers({ ...common, replication });
  closeLater(() => triggers.close());
  const doctor = openDoctor({
    ...common,
    version,
    looks: () => pair.looks.all(),
    addresses: () => services.addresses,
    pauses: () => pauses.longest(),
    certificates: () => certificates.flatMap(({ current }) => current.ends),
    tell,
  });
  const services = new ServerServices({ ...common, publish: publishing(replication), repositories });
  closeLater(() => services.close());
  closeLater(() => doctor.close());
  const deadConnections = deadConnectionsOf(parts, services);
  closeLater(() => deadConnections.see('neither'));
  const takeovers = new TakeoverWatch({
    server: profile.server,
    site: lockSite(profile.lock),
    events: async () => (await late.server?.events.latest())?.events ?? [],
    tell: (happening, at) => void chronicle.tell(happening, at),
  });
  const trends = new Trends({ counts: () => (pair.takesClients ? connections.stats() : null), clock });
  closeLater(() => trends.close());
  const batches = new AccessBatches({ clock, tell });
  closeLater(() => batches.close());
  const secret = Buffer.from(random.id() + random.id(), 'hex');
  const time = (): number => connections.counted() ?? clock.wall();
  const operators = new OperatorDesk({
    notes,
    changes,
    time,
    checks: new PasswordChecks(new NodeScrypt(), secret, parts.places),
    homes: homesIn(profile.store.path),
    clock,
    log,
  });
  const passes = new Passes({ secret: profile.pair.secret, notes, operators, time });
  const other = otherServerClient(profile);
  const watch = new PairWatch({
    server: profile.server,
    name: profile.pair.name,
    otherPage: otherPageOf(profile),
    own: () => statusOf(present(late.server, 'the parts of a server that has started')),
    other: (ms) => other.status(ms).catch(() => null),
    present: () => chronicle.present,
    clock,
  });
  closeLater(() => watch.close());
  late.server = {
    ...{ broker, replication, connections, declarations, drops, forwards, pair },
    ...{ profile, notes, changes, chronicle, services, queues, repositories, triggers, doctor },
    ...{ dropWatch, takeovers, trends, batches, certificates, clock, log },
    profileFile: new ProfileThread(parts.source),
    standing: new OwnStanding({
      ...{ profile, pair, replication, clock, log },
      seen: (standing) => {
        // Updates the role first, because the server that is active now reports everything from here on.
        triggers.see(tellingRole(pair, standing));
        seeRole(repositories, pair);
        chronicle.see(standing);
        queues.see(pair.takesClients);
        for (const one of [namedQueues, dropWatch, forwarding.monitor]) one.see(pair.takesClients);
        deadConnections.see(pair.takesClients ? 'active' : pair.peerServes ? 'standby' : 'neither');
        takeovers.see(pair, clock.wall());
        watch.stepped(standing);
        passes.prepare(pair.takesClients);
      },
    }),
    operators,
    passes,
    watch,
    clientWaits: new ClientWaits({
      ...common,
      connections,
      whyNoResets: () => whyNoResets(services.addresses),
    }),
    removal: new UserRemoval({ broker, connections, options: profile.access, clock }),
    events: new PairEvents({
      server: profile.server,
      own: (bytesMax) => latestEvents({ profile, chronicle, pair }, bytesMax),
      other: (bytesMax) => other.events(bytesMax),
    }),
    isStartedAgain: isStartedAgain(),
    stop: parts.stop,
  };
  return late.server;
}

function deadConnectionsOf(
  { profile, clients, questions, clock, log }: AssemblyParts,
  services: ServerServices,
): DeadConnections {
  const floating = Object.entries(profile.addresses).map(
    ([name, { address }]) => [name, plainAddress(address)] as const,
  );
  const isHere = (name: string): boolean =>
    services.addresses.some((one) => one.name === name && one.is === 'here');
  return new DeadConnections({
    ...{ questions, clock, log },
    own: clients.connections,
    send: sendTickleAcks,
    addresses: floating.map(([, address]) => address),
    isHeld: (held) => floating.some(([name, address]) => address === held && isHere(name)),
    ports: openListeners(profile.listeners).map(({ port }) => port),
  });
}
