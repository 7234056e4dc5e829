/**
 * The status of the pair in one word, with its meaning, the reason, and what to do now. It is derived from
 * the verdicts on the two servers. The screen, alerts and recorded events use it. Every verdict has a reason
 * and a next step.
 */
import { asSentence, otherServer, SERVERS, type ServerName } from '../../base/index.ts';
import { lockLabels, serves } from '../pair/index.ts';
import type { ReportedStatus, PairVerdict, PairCondition } from '../../reports/index.ts';
import {
  CHECK_LOGS,
  hasForeignRecord,
  obstacleOf,
  RECONNECT,
  retirementObstacleOf,
  rivalObstacle,
  syncObstacleOf,
  syncProgressText,
  unresolvedName,
  type Obstacle,
} from './obstacle.ts';
import { PARTIAL_OUTAGES, partialOutage, outageOf, diskFullOutage, type Outage } from './outage.ts';
import { syncRemedy } from './replication-text.ts';
import { SAFETY_SENTENCES, safetyClause, safetyOf, type Safety } from './safety-promise.ts';
import { withStoreObstacle } from './store-obstacle.ts';
import { firstAmong, unmetNeedsOf } from './unmet-needs.ts';
import { verdict, type ServerVerdict } from './verdict.ts';

/** `null`: this server is not responding, so the verdict uses what the other one knows about it. */
type ReportedStatuses = Readonly<Record<ServerName, ReportedStatus | null>>;

const NOTHING_TO_DO = 'Nothing.';

/** Why a server is not responding, if the caller knows that. */
export type Silences = Readonly<Partial<Record<ServerName, Obstacle>>>;

type Pair = ReportedStatuses & Readonly<{ silences?: Silences }>;

/** A verdict before it is put into its final words. */
type Assessment = Obstacle & Readonly<{ word: PairCondition; means: (safety: Safety) => string }>;

export function pairVerdict(pair: Pair): PairVerdict {
  const { word, means, why, todo, step } = assess(pair);
  const safety = safetyOf(SERVERS.flatMap((server) => pair[server] ?? []));
  return { word, means: means(safety), why, todo: step === 'later' ? `This is not urgent. ${todo}` : todo };
}

/** Known causes come first, because they explain what the servers only see as a silence. */
export function assess(pair: Pair): Assessment {
  const byStates = verdictByStates(pair);
  const found = withStoreObstacle(byStates, pair);
  const causes = SERVERS.flatMap((server) => {
    const { unresolvedNames = [], rivalPeers } = pair[server] ?? {};
    const isConnected = (pair[otherServer(server)]?.peer.state ?? 'DEAD') !== 'DEAD';
    const silence = isConnected ? undefined : pair.silences?.[server];
    if (rivalPeers !== undefined) return rivalObstacle(otherServer(server), rivalPeers);
    return silence ?? unresolvedNames.map((name) => unresolvedName(name, `the ${server}'s machine`));
  });
  if (causes.length === 0 || found.word === 'PROTECTED') return found;
  const why = distinct(causes.map((cause) => cause.why)).join('. Also: ');
  const todo = distinct(causes.map((cause) => cause.todo)).join(' ');
  // The name of a container resolves only while it is running.
  if (
    found.word === 'ALONE' &&
    (pair.primary === null || pair.secondary === null) &&
    causes.every(({ step }) => step === 'name')
  )
    return { ...found, why: `${found.why}. Also: ${why}`, todo: `${found.todo} If it is running: ${todo}` };
  if (byStates === NO_RESPONSE) return { ...found, why, todo };
  return {
    ...found,
    why: `${why}. Also: ${found.why}`,
    todo: found.step === 'wait' ? todo : `${todo} If that is not enough: ${found.todo}`,
    step: undefined,
  };
}

function verdictByStates({ primary, secondary }: ReportedStatuses): Assessment {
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

const NO_RESPONSE: Assessment = {
  word: 'NO ANSWER',
  means: () => 'Neither server is responding here, so it is unknown whether one is active.',
  why: 'both servers are stopped, or unreachable from this machine',
  todo: 'Check that both machines are on and can reach each other. Then start each server that is stopped.',
};

const replacedVerdict = (own: ReportedStatus): Assessment => ({
  word: 'NO ANSWER',
  means: () => `Only the old ${own.server} is responding here, so it is unknown whether a server is active.`,
  ...obstacleOf(own),
});

/** Returns `found`, unless clients get no answers now, or only some. */
function withClientOutage(own: ReportedStatus, found: Assessment): Assessment {
  const outage = outageOf(own);
  if (outage !== null) return { word: 'DOWN', means: withSafety('No client is served.'), ...outage };
  const withPartial = Object.entries(PARTIAL_OUTAGES).reduce(
    (before, [need, sentence]) => withOutage(before, partialOutage(own, need), withSafety(sentence)),
    found,
  );
  const means = (safety: Safety): string =>
    `Publishers are waiting because a disk is full. Subscribers are served${safety === 'safe' ? ', and no messages are lost' : ''}.`;
  return withOutage(withPartial, diskFullOutage(own), means);
}

const withSafety =
  (sentence: string): Assessment['means'] =>
  (safety) =>
    sentence + SAFETY_SENTENCES[safety];

function withOutage(found: Assessment, outage: Outage | null, means: Assessment['means']): Assessment {
  if (outage === null) return found;
  // This verdict lists every need already.
  if (found.word === 'AT RISK') return { ...found, means };
  const why = `${outage.why}. Also: ${found.why}`;
  return { word: found.word, means, why, todo: `${asSentence(outage.todo)} ${found.todo}` };
}

/** For an active `own`. */
function activeVerdict(own: ReportedStatus, peer: ReportedStatus | null): Assessment {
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
      step: 'later',
      todo: `Start the ${name}, unless it is restarting. It then catches up automatically.`,
    };
  const isConnected = own.peer.state !== 'DEAD';
  if (peer === null && !isConnected)
    return {
      why: `the ${name} is not responding`,
      step: 'later',
      todo: `Start the ${name} if it is stopped, or check its network. It then catches up automatically. If its machine is lost, see docs/operate/replace.md.`,
    };
  const obstacle = peer === null || serves(peer.state) ? null : obstacleOf(peer, own);
  const why = `the ${name} is running, but could not take over${obstacle === null ? '' : `: ${obstacle.why}`}`;
  if (
    peer !== null &&
    (peer.isReplaced === true ||
      retirementObstacleOf(peer) !== null ||
      hasForeignRecord(peer) ||
      firstAmong(unmetNeedsOf(peer), ['disk']) !== undefined)
  )
    return { ...obstacleOf(peer, own), why };
  // A bad line breaks the connection again and again.
  const remedy = syncRemedy(own.sync, name);
  if (remedy !== null)
    return { why: `the ${name} is running, but is not in sync${syncProgressText(own)}`, todo: remedy };
  return {
    why,
    step: 'later',
    todo: isConnected ? `Check the log of the ${name}, which shows why it is not joining.` : RECONNECT,
  };
}

const aloneMeans =
  (server: ServerName, { lock }: ReportedStatus): Assessment['means'] =>
  (safety) =>
    `Only the ${server} is active${safetyClause(safety)}. If it ${lock.kind === 'witness' ? 'or the witness ' : ''}fails, service stops.`;

const PROTECTED: Assessment = {
  word: 'PROTECTED',
  means: () => 'Either server can fail now without the loss of any acknowledged message.',
  why: 'both servers are in sync',
  todo: NOTHING_TO_DO,
};

const withoutLock = ({ server, lock }: ReportedStatus): Assessment => ({
  word: 'AT RISK',
  means: (safety) => `The pair is in service${safetyClause(safety)}. After a second failure, service stops.`,
  why: `the ${server} is active without the lock`,
  todo: `Check ${lockLabels(lock).toCheck}. Don't restart either server.`,
});

function catchingUp(own: ReportedStatus, peer: ReportedStatus | null, standby: ServerName): Assessment {
  const sync = syncObstacleOf(own, peer, standby);
  return {
    ...sync,
    word: 'CATCHING UP',
    means: (safety) =>
      `The ${otherServer(standby)} is active${safetyClause(safety)}. If it fails now, service stops.`,
    why: `the ${standby} is not in sync yet${sync.why}`,
  };
}

function atRisk({ lock }: ReportedStatus, { risks }: ServerVerdict): Assessment {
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
      ? withSafety('Clients are waiting for acknowledgements.')
      : (safety) =>
          `The pair is in service${safetyClause(safety)}. ${failureMeans(without.map(({ server }) => server))}`,
    why: distinct(whys).join('. Also: '),
    todo: `${distinct(risks.map(({ remedy }) => asSentence(remedy))).join(' ')} Don't restart either server until then.`,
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
function standbyVerdict(own: ReportedStatus): Assessment {
  const found = verdict(own, null);
  const name = otherServer(own.server);
  if (found.word === 'atRisk') return atRisk(own, found);
  if (found.kind === 'protected') return PROTECTED;
  if (own.state === 'PASSIVE_SYNC') return catchingUp(own, null, own.server);
  const obstacle = obstacleOf(own);
  return {
    ...obstacle,
    word: 'ALONE',
    means: aloneMeans(name, own),
    why: `the ${own.server} could not take over: ${obstacle.why}`,
  };
}

/** For an `own` that can't reach the other server, which is active according to the share. */
function partitionedVerdict(own: ReportedStatus): Assessment {
  const { server, lock } = own;
  const name = otherServer(server);
  return {
    word: 'ALONE',
    means: aloneMeans(name, own),
    why: `the ${server} can't reach the ${name}, but the ${lockLabels(lock).name} shows that it is active`,
    step: 'later',
    todo: `Check the network between the two servers. The ${server} then catches up automatically.${own.stamp.seq === 0 ? ` If both servers are new, that active server belongs to another pair: give this one its own ${lock.kind === 'witness' ? 'pair.name' : 'lock.file'}.` : ''}`,
  };
}

/** For a pair without an active server. `own` is responding, and is the most likely to become active next. */
function downVerdict(own: ReportedStatus, peer: ReportedStatus | null): Assessment {
  const name = otherServer(own.server);
  const means = withSafety('No server is active.');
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
          todo: `${asSentence(unmet.remedy)} The ${own.server} then takes over automatically.`,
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
  // The advice for the other server would undo a restore.
  const steps = obstacles.filter(({ server, step }) =>
    restored === undefined ? step !== 'logs' : server === restored.server,
  );
  return {
    word: 'DOWN',
    means,
    why: [...obstacles.map(({ server, why }) => `${server}: ${why}`), ...absent].join('. '),
    todo: distinct(steps.map(({ todo }) => todo)).join(' ') || CHECK_LOGS.todo,
    forces: steps.flatMap(({ forces = [] }) => forces),
  };
}

const distinct = (texts: readonly string[]): string[] => [...new Set(texts)];
