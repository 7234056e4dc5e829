/**
 * Generates a program that behaves like a container or a transaction manager, on queues whose settings are combined. FaultProgram.java
 * runs it, and Ledger.java judges its outcome. ActiveMQ is no judge, because it is wrong in some of these cases.
 */
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import type { Fault } from './fault-program.ts';
import { query, sometimes, type Options, type Step } from './program.ts';

const SHARED_DEAD_LETTERS = 'letters';

/** A queue has the settings of each of these that is in its name. */
const TRAITS = {
  limited: { prefetchMax: 4 },
  mortal: { timeToLive: 300, whenExpired: 'deadLetter' },
  shared: { deadLetterQueue: SHARED_DEAD_LETTERS },
} as const;

/** For the pair's profile. */
export const TRAIT_SETTINGS: readonly string[] = Object.entries(TRAITS).flatMap(([trait, settings]) =>
  Object.entries(settings).map(([key, value]) => `queueSettings.*-${trait}*.${key}=${value}`),
);

/** `step`: the options of its consumers. `client`: those of their connections. */
type Habit = Readonly<{ verb?: 'listen'; mode: string; step: Options; client?: Options }>;
type Draw = Readonly<{ random: SimRandom; isCalm: boolean }>;

const POLICY = 'jms.redeliveryPolicy';
const failures = (random: SimRandom) => sometimes(random, 0.6, [3, 7]);

/** The options are those of FaultProgram.java and XaTransactions.java. */
const HABITS = {
  outage: ({ random }) => ({
    mode: random.oneOf(['xa', 'xa', 'transacted']),
    step: { perTransaction: true, outage: 2_000 },
    client: { [`${POLICY}.maximumRedeliveries`]: 6 },
  }),
  listener: ({ random, isCalm }) => ({
    verb: 'listen',
    mode: 'transacted',
    step: { failEvery: random.oneOf([3, 7]), failsAfter: 400 },
    // A failover just after a rollback makes the client reject messages unseen: see differences.ts.
    client: { 'jms.checkForDuplicates': String(isCalm) },
  }),
  // If every branch is resumed, the client never learns of a rollback: see docs/clients/xa.md.
  resumes: ({ random, isCalm }) => ({
    mode: 'xa',
    step:
      isCalm && random.chance(0.6)
        ? { resumes: 'always', neverRefused: true }
        : { resumes: 'untilRollback', failEvery: failures(random) },
    // A message that arrives expired during a suspension ends its acknowledgements: see the same page.
    client: { 'jms.consumerExpiryCheckEnabled': 'false' },
  }),
  resumesPerTransaction: ({ random }) => ({
    mode: 'xa',
    step: { resumes: 'always', perTransaction: true, failEvery: failures(random) },
    client: { 'jms.checkForDuplicates': 'false' },
  }),
  // After a failed `end` without a rollback, a consumer that stays open may acknowledge nothing more: see docs/clients/xa.md.
  rollsBackEarly: ({ random, isCalm }) => ({
    mode: 'xa',
    step: { early: true, failEvery: random.oneOf([3, 7]), perTransaction: random.chance(0.3) || !isCalm },
  }),
  skipsRollback: ({ random }) => ({
    mode: 'xa',
    step: { skips: true, failEvery: failures(random), perTransaction: true },
  }),
  plainBesideBranch: () => ({ mode: 'individual', step: { plain: true }, client: { 'jms.xaAckMode': 4 } }),
} satisfies Record<string, (draw: Draw) => Habit>;

/** `terms`: see FaultyNetwork.java. */
export function containerProgram(seed: number, fault: Fault): Readonly<{ terms: Options; steps: Step[] }> {
  const random = new SimRandom(seed);
  const steps: Step[] = [];
  const add = (verb: string, name: string, options: Options = {}) => void steps.push({ verb, name, options });
  const [name, draw] = Object.entries(HABITS)[seed % Object.keys(HABITS).length];
  const habit: Habit = draw({ random, isCalm: fault === 'none' });
  const { verb = 'consume', mode, step } = habit;
  const isListener = verb === 'listen';
  const traits = Object.keys(TRAITS).filter((trait) =>
    random.chance(isListener && trait === 'limited' ? 0.8 : 0.35),
  );
  const stem = ['@', ...traits].join('-');
  const { to, sources } = random.oneOf([
    { to: `queue://${stem}.a`, sources: [`queue://${stem}.a`] },
    { to: `queue://${stem}.a`, sources: [`queue://${stem}.a`] },
    {
      to: `topic://VirtualTopic.${stem}`,
      sources: ['a', 'b'].map((team) => `queue://Consumer.${team}.VirtualTopic.${stem}`),
    },
  ]);
  const expiresEvery = sometimes(random, isListener ? 0.8 : 0.3, [2, 3]);
  const sessionOn = (on: string, sessionMode: string): string => {
    add('session', `s${steps.length}`, { on, mode: sessionMode });
    return `s${steps.length - 1}`;
  };
  const connect = (xa: boolean, options: Options = {}): string => {
    add('connect', `c${steps.length}`, { options: query(options), xa });
    return `c${steps.length - 1}`;
  };

  const readers: string[] = [];
  const checks = sources.map((from, n): Step => {
    const out = step['plain'] ? undefined : `queue://@.out${n}`;
    for (let left = step['plain'] || isListener ? 1 : 1 + random.below(2); left > 0; left -= 1) {
      const connection = connect(mode !== 'transacted', {
        'jms.prefetchPolicy.all': sometimes(random, isListener ? 0.2 : 0.4, [1, 10]),
        [`${POLICY}.initialRedeliveryDelay`]: 20,
        [`${POLICY}.redeliveryDelay`]: 20,
        [`${POLICY}.maximumRedeliveries`]: random.oneOf([2, 6, -1]),
        ...habit.client,
      });
      readers.push(connection);
      const on = sessionOn(connection, mode);
      add(verb, `k${steps.length}`, { on, from, out, phases: random.oneOf([1, 2, 2]), ...step });
    }
    const isShared = traits.includes('shared');
    const options = {
      ...{ to, from, out },
      dead: isShared ? `queue://${SHARED_DEAD_LETTERS}` : from.replace('//', '//DLQ.'),
      sharesDead: isShared,
      mayExpire: traits.includes('mortal'),
      neverGivesUp: name === 'outage',
      acknowledgesAll: step['plain'],
    };
    return { verb: 'check', name: `check${n}`, options };
  });

  const hasXa = step['plain'] === true || random.chance(0.5);
  add('produce', 'p1', {
    on: sessionOn(step['plain'] ? readers[0] : connect(hasXa), hasXa ? 'xa' : 'auto'),
    to,
    expiresEvery,
    pause: random.oneOf([5, 20]),
    joinerCloses: hasXa && random.chance(0.4),
    atLeast: 30,
  });
  add('stop', 'all');
  add('recover', 'all');
  const terms = { habit: name, frame: 1 + random.below(150), fault: fault === 'cut' ? 'cut' : 'none' };
  return { terms, steps: [...steps, ...checks] };
}
