/** The problems of a limit of the whole pair. */
import { bytesText, countText, PAIR_LIMITS, type PairLimit } from '../../base/index.ts';
import type { LimitReport } from '../../reports/index.ts';
import { problem, problemsOf, type Wording, type PairView } from './problem.ts';

type LimitUse = Omit<LimitReport, 'limit'> & Readonly<{ limit: PairLimit }>;

/** A later release may have further limits. */
const knownLimits = ({ active }: PairView): LimitUse[] | undefined =>
  active?.limits?.flatMap((use) =>
    PAIR_LIMITS.flatMap((limit) => (limit === use.limit ? { ...use, limit } : [])),
  );

export const LIMIT_PROBLEMS = problemsOf(knownLimits, {
  limitReached: problem({
    area: 'pair',
    level: 'critical',
    label: 'a limit of the pair has refused clients',
    help: 'limits#limits-of-the-whole-pair',
    find: (use) => use.isRefusing && use,
    words: limitWords,
  }),
  limitNear: problem({
    area: 'pair',
    level: 'warning',
    label: 'a limit of the pair is nearly reached',
    help: 'limits#limits-of-the-whole-pair',
    find: (use) => !use.isRefusing && use,
    words: limitWords,
  }),
});

/** `holder`: stands before the name of each. `atLimit`: by default, further ones are refused. */
type Words = Readonly<{
  what: string;
  isBytes?: true;
  holder: string;
  atLimit?: string;
  todo: string;
  command: string;
}>;

const RETAINED = {
  holder: 'of the client',
  todo: 'delete those that are no longer needed with `lockstep retained delete`',
  command: 'lockstep retained list',
} as const;

const BRANCHES = {
  holder: 'of the client',
  todo: 'let their transaction managers finish them',
  command: 'lockstep transaction list',
} as const;

const WORDS: Readonly<Record<PairLimit, Words>> = {
  'mqtt.connectionsMax': {
    what: 'connections',
    holder: 'from',
    todo: "look for programs that open more than they need, and check the servers' memory and their limit for open files (ulimit -n)",
    command: 'lockstep clients list',
  },
  'mqtt.retainedMessagesMax': { what: 'retained messages', ...RETAINED },
  'mqtt.retainedSizeMax': { what: 'size of retained messages', isBytes: true, ...RETAINED },
  'mqtt.localQueuesSizeMax': {
    what: 'queues of clients without durable sessions',
    isBytes: true,
    holder: 'for the client',
    atLimit: 'the clients with the longest queues are disconnected',
    todo: 'make these clients read faster',
    command: 'lockstep clients list',
  },
  'autoQueues.countMax': {
    what: 'queues that clients create',
    holder: 'named',
    todo: 'delete unused queues with `lockstep queue delete`',
    command: 'lockstep queue list',
  },
  'autoQueues.subscriptionsMax': {
    what: 'durable subscriptions',
    holder: 'of the client',
    todo: 'delete abandoned ones with `lockstep clients unsubscribe`',
    command: 'lockstep clients list',
  },
  'autoQueues.declaredMax': {
    what: 'queues that AMQP 0-9-1 clients have declared',
    holder: 'named',
    todo: 'delete unused ones with `lockstep queue delete`',
    command: 'lockstep queue list',
  },
  'autoQueues.exchangesMax': {
    what: 'exchanges',
    holder: 'named',
    todo: 'delete unused ones with `lockstep exchange delete`',
    command: 'lockstep exchange list',
  },
  'autoQueues.bindingsMax': {
    what: 'bindings',
    holder: 'of the exchange',
    todo: 'remove unused ones with `lockstep exchange unbind`',
    command: 'lockstep exchange list',
  },
  'autoQueues.temporaryMax': {
    what: 'temporary queues and topics',
    holder: 'of the client',
    todo: 'let these programs delete the ones that they no longer need',
    command: 'lockstep clients list',
  },
  selectorsBytes: {
    what: 'selectors',
    isBytes: true,
    holder: 'at',
    todo: 'close unused consumers and subscriptions, or shorten their selectors',
    command: 'lockstep clients list',
  },
  allAnnotationsBytes: {
    what: 'annotations of failed messages',
    isBytes: true,
    holder: 'in',
    atLimit: 'messages fail without them',
    todo: 'consume or delete the failed messages and dead letters',
    command: 'lockstep queue list',
  },
  xaBranches: { what: 'prepared XA branches', ...BRANCHES },
  xaBranchesBytes: { what: 'size of prepared XA branches', isBytes: true, ...BRANCHES },
  users: {
    what: 'users',
    holder: 'named',
    todo: 'remove unused ones with `lockstep user remove`',
    command: 'lockstep user list',
  },
  rules: {
    what: 'rules',
    holder: 'for',
    todo: 'replace rules for single users by rules for groups',
    command: 'lockstep rule list',
  },
  memberships: {
    what: 'members of groups',
    holder: 'in the group',
    todo: 'remove users from groups that no rule needs',
    command: 'lockstep user list',
  },
  operators: {
    what: 'operators and tokens',
    holder: 'with the role',
    todo: 'remove unused ones with `lockstep operator remove`',
    command: 'lockstep operator list',
  },
  managedQueues: {
    what: "operators' queues",
    holder: 'named',
    todo: 'delete unused queues with `lockstep queue delete`, or let clients create them',
    command: 'lockstep queue list',
  },
};

function limitWords({ limit, used, max, isRefusing, holders }: LimitUse): Wording {
  const { what, isBytes, holder, atLimit = 'further ones are refused', todo, command } = WORDS[limit];
  const amountText = isBytes ? bytesText : countText;
  const isOption = limit.includes('.');
  const most = holders.map(({ name, amount }) => `${amountText(amount)} ${holder} ${JSON.stringify(name)}`);
  const text = [
    `The pair has ${amountText(used)} of ${amountText(max)}${isOption ? ` (${limit})` : ''}${most.length === 0 ? '' : `, among them ${most.join(', ')}`}.`,
    isRefusing ? 'Clients have just been refused.' : `At the limit, ${atLimit}.`,
  ].join(' ');
  const subject = `Limit on ${what}`;
  return {
    subject,
    text,
    command,
    detail: `${subject}: ${text}`,
    todo: isOption ? `${todo}, or raise ${limit}` : todo,
  };
}
