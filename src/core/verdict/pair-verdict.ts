/**
 * The status of the pair in one word, with its meaning, the reason, and what to do now. It is derived from
 * the verdicts on the two servers. The screen, alerts and recorded events use it. Every verdict has a reason
 * and a next step.
 */
import { otherServer, SERVERS, type ServerName } from '../../base/index.ts';
import { lockLabels, serves } from '../pair/index.ts';
import {
  CHECK_LOGS,
  hasForeignRecord,
  obstacleOf,
  RECONNECT,
  syncObstacleOf,
  syncProgressText,
  unresolvedName,
  verdictSentence,
  isAboutName,
  type Obstacle,
} from './obstacle.ts';
import { certificateOutage, outageOf, diskFullOutage, type Outage } from './outage.ts';
import { syncRemedy } from './replication-text.ts';
import { withTruePromise } from './safety-promise.ts';
import { withStoreObstacle } from './store-obstacle.ts';
import { firstAmong, unmetNeedsOf } from './unmet-needs.ts';
import { verdict, type ServerVerdict } from './verdict.ts';
import { type ReportedStatus } from './reported-status.ts';

export type PairCondition = 'PROTECTED' | 'AT RISK' | 'ALONE' | 'CATCHING UP' | 'DOWN' | 'NO ANSWER';

export type PairVerdict = Readonly<{
  word: PairCondition;
  /** What this means for service and messages, in a whole sentence. */
  means: string;
  why: string;
  /** In whole sentences. */
  todo: string;
}>;

/** `null`: this server is not responding, so the verdict uses what the other one knows about it. */
export type ReportedStatuses = Readonly<Record<ServerName, ReportedStatus | null>>;

const NOTHING_TO_DO = 'Nothing.';

/** Why a server is not responding, if the caller knows that. */
export type Silences = Readonly<Partial<Record<ServerName, Obstacle>>>;

/** Known causes come first, because they explain what the servers only see as a silence. */
export function pairVerdict(pair: ReportedStatuses & Readonly<{ silences?: Silences }>): PairVerdict {
  const byStates = verdictByStates(pair);
  const means = withTruePromise(
    byStates.means,
    SERVERS.flatMap((server) => pair[server] ?? []),
  );
  const found = withStoreObstacle({ ...byStates, means }, pair);
  const causes = SERVERS.flatMap((server) => {
    const names = pair[server]?.unresolvedNames ?? [];
    const isConnected = (pair[otherServer(server)]?.peer.state ?? 'DEAD') !== 'DEAD';
    const silence = isConnected ? undefined : pair.silences?.[server];
    return silence ?? names.map((name) => unresolvedName(name, `the ${server}'s machine`));
  });
  if (causes.length === 0 || found.word === 'PROTECTED') return found;
  const why = distinct(causes.map((cause) => cause.why)).join('. Also: ');
  const todo = distinct(causes.map((cause) => cause.todo)).join(' ');
  // The name of a container resolves only while it is running.
  if (
    found.word === 'ALONE' &&
    (pair.primary === null || pair.secondary === null) &&
    causes.every(isAboutName)
  )
    return { ...found, why: `${found.why}. Also: ${why}`, todo: `${found.todo} If it is running: ${todo}` };
  return byStates === NO_RESPONSE
    ? { ...found, why, todo }
    : {
        ...found,
        why: `${why}. Also: ${found.why}`,
        todo: `${todo} If that is not enough: ${found.todo.replace('This is not urgent. ', '')}`,
      };
}

function verdictByStates({ primary, secondary }: ReportedStatuses): PairVerdict {
  const active = [primary, secondary].find((one) => one !== null && serves(one.state)) ?? null;
  const other = active?.server === 'primary' ? secondary : primary;
  if (active !== null) return withClientOutage(active, activeVerdict(active, other));
  const own = [primary, secondary].find((one) => one?.state === 'PASSIVE') ?? primary ?? secondary;
  if (own === null) return NO_RESPONSE;
  const peer = own === primary ? secondary : primary;
  if (peer === null && own.isReplaced === true) return replacedVerdict(own);
  if (peer === null && own.lock.isPeers === true && !hasForeignRecord(own)) return partitionedVerdict(own);
  return peer === null && own.peer.state !== 'DEAD' && serves(own.peer.state)
    ? withClientOutage(own, standbyVerdict(own))
    : downVerdict(own, peer);
}

const NO_RESPONSE: PairVerdict = {
  word: 'NO ANSWER',
  means: 'Neither server is responding here, so it is unknown whether one is active.',
  why: 'both servers are stopped, or unreachable from this machine',
  todo: 'Check that both machines are on and can reach each other. Then start each server that is stopped.',
};

const replacedVerdict = (own: ReportedStatus): PairVerdict => ({
  word: 'NO ANSWER',
  means: `Only the old ${own.server} is responding here, so it is unknown whether a server is active.`,
  ...obstacleOf(own),
});

/** Returns `found`, unless clients get no answers now, or only some. */
function withClientOutage(own: ReportedStatus, found: PairVerdict): PairVerdict {
  const outage = outageOf(own);
  if (outage !== null)
    return { word: 'DOWN', means: 'No client is served. Acknowledged messages are safe.', ...outage };
  const withTls = withOutage(
    found,
    certificateOutage(own),
    "Clients can't connect over TLS. Acknowledged messages are safe.",
  );
  const means =
    'Publishers are waiting because a disk is full. Subscribers are served, and no messages are lost.';
  return withOutage(withTls, diskFullOutage(own), means);
}

function withOutage(found: PairVerdict, outage: Outage | null, means: string): PairVerdict {
  if (outage === null) return found;
  const [why, todo] = [outage.why, verdictSentence(outage.todo)];
  return {
    word: found.word,
    means,
    why: found.why.includes(why) ? found.why : `${why}. Also: ${found.why}`,
    todo: found.todo.includes(todo) ? found.todo : `${todo} ${found.todo}`,
  };
}

/** For an active `own`. */
function activeVerdict(own: ReportedStatus, peer: ReportedStatus | null): PairVerdict {
  const name = otherServer(own.server);
  const found = verdict(own, peer);
  if (found.word === 'atRisk') return atRisk(own, found);
  // The standby learns a moment later than the active server that it is in sync.
  const isJoining = own.state === 'ACTIVE' && peer?.state === 'WAITING' && peer.peer.state !== 'DEAD';
  if (peer?.state === 'PASSIVE_SYNC' || own.state === 'ACTIVE_SYNC' || isJoining)
    return catchingUp(own, peer, name);
  if (found.kind === 'protected' && (peer === null || verdict(peer, own).kind === 'protected'))
    return own.lock.isHeld ? PROTECTED : withoutLock(own);
  return { word: 'ALONE', means: aloneMeans(own.server, own), ...absenceOf(own, peer) };
}

/** Explains why the active server `own` has no standby. */
function absenceOf(own: ReportedStatus, peer: ReportedStatus | null): Obstacle {
  const name = otherServer(own.server);
  const isStopped = own.peer.isStopped === true;
  if (peer === null ? isStopped : peer.state === 'STOPPED')
    return {
      why: `the ${name} was stopped`,
      todo: `This is not urgent. Start the ${name}, unless it is restarting. It then catches up automatically.`,
    };
  const isConnected = own.peer.state !== 'DEAD';
  if (peer === null && !isConnected)
    return {
      why: `the ${name} is not responding`,
      todo: `This is not urgent. Start the ${name} if it is stopped, or check its network. It then catches up automatically. If its machine is lost, see docs/operate/replace.md.`,
    };
  const obstacle = peer === null || serves(peer.state) ? null : obstacleOf(peer, own);
  const why = `the ${name} is running, but could not take over${obstacle === null ? '' : `: ${obstacle.why}`}`;
  if (
    peer !== null &&
    (peer.isReplaced === true ||
      hasForeignRecord(peer) ||
      firstAmong(unmetNeedsOf(peer), ['disk']) !== undefined)
  )
    return { why, todo: obstacleOf(peer, own).todo };
  // A bad line breaks the connection again and again.
  const remedy = syncRemedy(own.sync, name);
  if (remedy !== null)
    return { why: `the ${name} is running, but is not in sync${syncProgressText(own)}`, todo: remedy };
  return {
    why,
    todo: `This is not urgent. ${isConnected ? `Check the log of the ${name}, which shows why it is not joining.` : RECONNECT}`,
  };
}

const aloneMeans = (server: ServerName, { lock }: ReportedStatus): string =>
  `Only the ${server} is active, and nothing is lost. If it ${lock.kind === 'witness' ? 'or the witness ' : ''}fails, service stops.`;

const PROTECTED: PairVerdict = {
  word: 'PROTECTED',
  means: 'Either server can fail now without the loss of any acknowledged message.',
  why: 'both servers are in sync',
  todo: NOTHING_TO_DO,
};

const withoutLock = ({ server, lock }: ReportedStatus): PairVerdict => ({
  word: 'AT RISK',
  means: 'The pair is in service, and nothing is lost. After a second failure, service stops.',
  why: `the ${server} is active without the lock`,
  todo: `Check ${lockLabels(lock).toCheck}. Don't restart either server.`,
});

function catchingUp(own: ReportedStatus, peer: ReportedStatus | null, standby: ServerName): PairVerdict {
  const { why, todo } = syncObstacleOf(own, peer, standby);
  return {
    word: 'CATCHING UP',
    means: `The ${otherServer(standby)} is active, and nothing is lost. If it fails now, service stops.`,
    why: `the ${standby} is not in sync yet${why}`,
    todo,
  };
}

function atRisk({ lock }: ReportedStatus, { risks }: ServerVerdict): PairVerdict {
  // A reason that applies to both servers is shown once.
  const whys = risks.map(({ server, why }) =>
    risks.some((other) => other.server !== server && other.why === why)
      ? `both servers: ${why}`
      : `${server}: ${why}`,
  );
  const without = lock.kind === 'witness' && risks.every(({ need }) => need === 'share') ? risks : [];
  return {
    word: 'AT RISK',
    means: risks.some(({ need }) => need === 'acknowledgements' || need === 'speed')
      ? 'Clients are waiting for acknowledgements. Acknowledged messages are safe.'
      : `The pair is in service, and nothing is lost. ${failureMeans(without.map(({ server }) => server))}`,
    why: distinct(whys).join('. Also: '),
    todo: `${distinct(risks.map(({ remedy }) => verdictSentence(remedy))).join(' ')} Don't restart either server until then.`,
  };
}

/** `without`: the servers that are missing the witness, if nothing else is missing. */
function failureMeans([without, second]: readonly ServerName[]): string {
  if (without === undefined) return 'If a server fails or is restarted now, service may stop.';
  return second === undefined
    ? `If the ${otherServer(without)} fails now, service stops until that server or the witness is back.`
    : 'If either server fails now, service stops until the witness is back.';
}

/** For a passive `own`, if the other server is active but not responding to requests. */
function standbyVerdict(own: ReportedStatus): PairVerdict {
  const found = verdict(own, null);
  const name = otherServer(own.server);
  if (found.word === 'atRisk') return atRisk(own, found);
  if (found.kind === 'protected') return PROTECTED;
  if (own.state === 'PASSIVE_SYNC') return catchingUp(own, null, own.server);
  const { why, todo } = obstacleOf(own);
  return {
    word: 'ALONE',
    means: aloneMeans(name, own),
    why: `the ${own.server} could not take over: ${why}`,
    todo,
  };
}

/** For an `own` that can't reach the other server, which is active according to the share. */
function partitionedVerdict(own: ReportedStatus): PairVerdict {
  const { server, lock } = own;
  const name = otherServer(server);
  return {
    word: 'ALONE',
    means: aloneMeans(name, own),
    why: `the ${server} can't reach the ${name}, but the ${lockLabels(lock).name} shows that it is active`,
    todo: `This is not urgent. Check the network between the two servers. The ${server} then catches up automatically.${own.stamp.seq === 0 ? ` If both servers are new, that active server belongs to another pair: give this one its own ${lock.kind === 'witness' ? 'pair.name' : 'lock.file'}.` : ''}`,
  };
}

/** For a pair without an active server. `own` is responding, and is the most likely to become active next. */
function downVerdict(own: ReportedStatus, peer: ReportedStatus | null): PairVerdict {
  const name = otherServer(own.server);
  const means = 'No server is active. Acknowledged messages are safe.';
  if (own.state === 'PASSIVE' && own.isNamed) {
    const unmet = firstAmong(unmetNeedsOf(own));
    return unmet === undefined
      ? {
          word: 'DOWN',
          means,
          why: `the ${name} is no longer active, and the ${own.server} is taking over`,
          todo: 'Check again in a moment.',
        }
      : {
          word: 'DOWN',
          means,
          why: `the ${name} is no longer active, and the ${own.server} can't take over: ${unmet.why}`,
          todo: `${verdictSentence(unmet.remedy)} The ${own.server} then takes over automatically.`,
        };
  }
  const obstacles = [own, ...(peer === null ? [] : [peer])].map((one) => ({
    server: one.server,
    ...obstacleOf(one, one === own ? peer : own),
  }));
  const restored = [own, peer].find((one) => one?.restoredBackupAt !== undefined) ?? undefined;
  const peerText =
    own.peer.isStopped === true ? 'stopped' : own.peer.state === 'DEAD' ? 'not responding' : 'running';
  const absent = peer === null ? [`${name}: ${peerText}`] : [];
  return {
    word: 'DOWN',
    means,
    why: [...obstacles.map(({ server, why }) => `${server}: ${why}`), ...absent].join('. '),
    // The advice for the other server would undo a restore.
    todo:
      restored === undefined
        ? distinct(obstacles.map(({ todo }) => todo))
            .filter((todo) => todo !== CHECK_LOGS)
            .join(' ') || CHECK_LOGS
        : obstacleOf(restored, restored === own ? peer : own).todo,
  };
}

const distinct = (texts: readonly string[]): string[] => [...new Set(texts)];
