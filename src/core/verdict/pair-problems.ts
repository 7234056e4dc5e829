/** The problems of the pair as a whole: its verdict unless that is PROTECTED, and what each server is missing. */
import { otherServer, SERVERS, type ServerName } from '../../base/index.ts';
import type { PairCondition } from '../../reports/index.ts';
import { NEEDED_BY_CLIENTS, serves, type UnmetNeed } from '../pair/index.ts';
import { PARTIAL_OUTAGES } from './outage.ts';
import {
  PAIR_SUBJECT,
  problem,
  problemsOf,
  wholePair,
  type PairView,
  type ProblemTraits,
  type Wording,
} from './problem.ts';
import { unmetNeedsOf, unmetNeedsOfPeer } from './unmet-needs.ts';

const verdictProblem = (word: PairCondition, level: ProblemTraits['level'], help: string) =>
  problem({
    area: 'pair',
    level,
    label: word,
    help,
    find: ({ verdict }: PairView) => verdict?.word === word && verdict,
    words: ({ why, todo, since }) => ({ subject: PAIR_SUBJECT, text: `${word}: ${why}`, todo, since }),
  });

export const PAIR_PROBLEMS = problemsOf(wholePair, {
  down: verdictProblem('DOWN', 'critical', 'emergency#why-a-server-waits'),
  noAnswer: verdictProblem('NO ANSWER', 'critical', 'emergency#neither-server-answers'),
  alone: verdictProblem('ALONE', 'minor', 'operate/status#the-standby-is-down'),
  atRisk: verdictProblem('AT RISK', 'minor', 'operate/status#conditions-of-protected'),
  catchingUp: verdictProblem('CATCHING UP', 'minor', 'operate/status#the-standby-is-catching-up'),
  diskFull: problem({
    area: 'pair',
    level: 'critical',
    holdsMessages: true,
    label: 'a disk is full',
    help: 'recovery#full-disks',
    find: (pair) => unmetNeeds(pair, 'diskFull'),
    words: (unmet) => ({
      ...needWords(unmet),
      flow: 'Publishers are refused or must wait, because a disk is full.',
    }),
  }),
  unreachable: problem({
    area: 'pair',
    level: 'critical',
    holdsMessages: true,
    label: "clients can't reach the active server",
    help: 'operate/status#conditions-of-protected',
    find: (pair) => unmetNeeds(pair, 'unreachable'),
    words: (unmet) => ({ ...needWords(unmet), flow: "Some or all clients can't reach the active server." }),
  }),
  notCommitting: problem({
    area: 'pair',
    level: 'warning',
    holdsMessages: true,
    label: 'acknowledgements have stalled',
    help: 'recovery#a-disk-that-pauses',
    find: (pair) => unmetNeeds(pair, 'notCommitting'),
    words: (unmet) => ({ ...needWords(unmet), flow: 'Publishers are waiting for their acknowledgements.' }),
  }),
  unmetNeed: problem({
    area: 'pair',
    level: 'minor',
    label: 'a health check fails',
    help: 'operate/status#conditions-of-protected',
    find: (pair) => unmetNeeds(pair, 'unmetNeed'),
    words: needWords,
  }),
});

/** `isExplained`: the verdict gives this reason too. */
type Unmet = UnmetNeed & Readonly<{ of: ServerName; isExplained: boolean }>;

/** Every verdict names these if they are not met. */
const ALWAYS_EXPLAINED: readonly string[] = ['integrity', 'copy'];

function unmetNeeds(pair: PairView, cause: ReturnType<typeof causeOfNeed>): Unmet[] {
  const [word, own] = [pair.verdict?.word ?? 'PROTECTED', pair.active ?? pair.servers[0]];
  if (own === undefined || word === 'PROTECTED' || word === 'DOWN') return [];
  const active = serves(own.state) ? own.server : otherServer(own.server);
  return SERVERS.flatMap((of) =>
    (of === own.server ? unmetNeedsOf(own) : unmetNeedsOfPeer(own, pair[of]))
      .filter(({ need }) => causeOfNeed(need, of === active, own.inSync.includes(of)) === cause)
      .map((unmet) => {
        const isOutage = cause === 'diskFull' || (cause === 'unreachable' && unmet.need in PARTIAL_OUTAGES);
        return {
          of,
          isExplained: word === 'AT RISK' || isOutage || ALWAYS_EXPLAINED.includes(unmet.need),
          ...unmet,
        };
      }),
  );
}

function causeOfNeed(need: string, isActive: boolean, isInSync: boolean) {
  if (need === 'room') return isActive || isInSync ? 'diskFull' : 'unmetNeed';
  if (need === 'acknowledgements') return 'notCommitting';
  // Without one of these, the server still serves most of its queues and clients.
  const isPartial = ['integrity', 'networks', 'listeners'].includes(need);
  const isOutage = isActive && !isPartial && NEEDED_BY_CLIENTS.includes(need);
  return isOutage ? 'unreachable' : 'unmetNeed';
}

function needWords({ of, need, why, remedy, isExplained }: Unmet): Wording {
  return {
    subject: PAIR_SUBJECT,
    key: `${of}:${need}`,
    text: isExplained ? '' : `also, on the ${of}: ${why}`,
    todo: remedy,
  };
}
