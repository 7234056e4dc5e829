/**
 * Lists and changes users and rules. A change is replicated like a client's message, and is done once both servers
 * have it.
 */
import * as z from 'zod';
import {
  AdminFault,
  adminFaults,
  listOf,
  removedText,
  report,
  typedPassword,
  type From,
  type Refusal,
} from '../../admin/index.ts';
import { unreachable } from '../../base/index.ts';
import {
  ACCESS_MAX,
  faultInCredential,
  faultInName,
  faultInRule,
  isMosquitto,
  ruleWords,
  type AccessOp,
  type AccessState,
  type Credential,
  type User,
} from '../../core/access/index.ts';
import type { Op } from '../../core/broker/index.ts';
import { serves } from '../../core/pair/index.ts';
import { credentialFrom } from '../../io/passwords/index.ts';
import { inTime, unconfirmed } from '../commits.ts';
import { accessOrderFaults } from '../faults.ts';
import { addInOrder } from '../first-few.ts';
import type { ServerParts } from '../parts.ts';
import { elsewhere, order, refused } from './order.ts';
import { recordOf } from './typed-password.ts';

const rule = z.strictObject({
  effect: z.enum(['allow', 'deny']),
  who: z.string(),
  action: z.enum(['publish', 'subscribe', 'both']),
  filter: z.string(),
  clientId: z.nullable(z.string()),
});

/** A pair can have 100,000 users and as many rules, and clients wait while the server lists them all. */
const FIRST_MAX = 1_000;

export const accessPage = order({
  role: 'look',
  meaning: 'Lists users and access rules.',
  query: { first: `only this many users and rules, up to ${FIRST_MAX}` },
  answers: z.object({
    isServing: z.boolean(),
    counts: z
      .object({ users: z.number(), rules: z.number() })
      .optional()
      .describe('Totals, regardless of the query. Absent in older releases.'),
    users: listOf(z.object({ name: z.string(), hasPassword: z.boolean(), hasScram: z.boolean() })),
    rules: listOf(z.object(rule.shape)),
  }),
  act: ({ broker: { access }, pair }, _, { query }) => {
    const first = query.get('first');
    const max = first === null ? null : Number(first);
    if (max !== null && !(max >= 0 && max <= FIRST_MAX))
      throw new AdminFault('LS_ADMIN_BODY', adminFaults.LS_ADMIN_BODY(`first=, up to ${FIRST_MAX}`));
    return {
      isServing: serves(pair.state),
      counts: { users: access.userCount, rules: access.ruleCount },
      users: byName(access.users(), max).map(({ name, credential }) => ({
        name,
        hasPassword: credential.password !== null,
        hasScram: credential.scram !== null,
      })),
      rules: access.rules().slice(0, max ?? Infinity),
    };
  },
});

const isBefore = (a: User, b: User): boolean => a.name < b.name;

/** Finds the first few without sorting all users. */
function byName(users: readonly User[], max: number | null): readonly User[] {
  if (max === null) return [...users].sort((a, b) => (isBefore(a, b) ? -1 : 1));
  const first: User[] = [];
  for (const user of users) addInOrder(first, user, isBefore, max);
  return first;
}

const bytes = z.base64().transform((text): Uint8Array => Buffer.from(text, 'base64'));
/** A hashed password. `lockstep` hashes it on the machine where it is typed. */
const record = z.strictObject({
  password: z.nullable(
    z.union([
      z.strictObject({
        cost: z.strictObject({ logN: z.int(), r: z.int(), p: z.int() }),
        salt: bytes,
        hash: bytes,
      }),
      z.strictObject({ iterations: z.int(), salt: bytes, hash: bytes }),
    ]),
  ),
  scram: z.nullable(z.strictObject({ iterations: z.int(), salt: bytes, storedKey: bytes, serverKey: bytes })),
});
const credential = z.union([record, typedPassword]);
/** The active server also checks names, filters and credentials. */
const change = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('addUser'), name: z.string(), credential }),
  z.strictObject({ type: z.literal('setPassword'), name: z.string(), credential }),
  z.strictObject({ type: z.literal('removeUser'), name: z.string() }),
  z.strictObject({ type: z.literal('addRule'), rule }),
  z.strictObject({ type: z.literal('removeRule'), rule }),
]);
type Asked = z.infer<typeof change>;
type WithRecord<A> = A extends { credential: unknown }
  ? Omit<A, 'credential'> & Readonly<{ credential: z.infer<typeof record> }>
  : A;
type Change = WithRecord<Asked>;

const changed = report({
  rules: z.number(),
  removed: z
    .object({ rules: z.number(), sessions: z.number(), messages: z.number() })
    .optional()
    .describe('What was removed together with a user.'),
});
type Report = z.infer<typeof changed>;

export const accessChange = order({
  role: 'decide',
  meaning: 'Adds, changes or removes a user or a rule.',
  takes: change,
  wanted: 'a change of users or rules',
  answers: changed,
  needsActive: () => true,
  // Additions from a file get one event. Each removal gets its own.
  event: (asked, { batch }) =>
    batch !== null && isAddition(asked)
      ? null
      : {
          order: 'access',
          why: 'name' in asked ? `${asked.type} ${asked.name}` : `${asked.type} for ${asked.rule.who}`,
        },
  act: async (server, asked, from) => {
    const { batch, who } = from;
    const made = await changedBy(server, await withRecord(asked, from));
    if (batch !== null && isAddition(asked)) server.batches.changed(batch, who.name, asked, made);
    return made;
  },
});

async function withRecord(asked: Asked, from: From): Promise<Change> {
  if (!('credential' in asked)) return asked;
  const made = (password: string): Promise<Credential> =>
    credentialFrom({ password, isGenerated: false, scramIterations: null });
  return { ...asked, credential: await recordOf(asked.credential, from, made) };
}

const isAddition = ({ type }: Pick<Asked, 'type'>): boolean => type === 'addUser' || type === 'addRule';

/** Users imported from Mosquitto need these, since older releases don't know their hashes. */
const FOREIGN_FORMATS = { journal: 2, store: 2 };

async function changedBy(server: ServerParts, asked: Change): Promise<Report> {
  const { broker, replication, removal, clock, log } = server;
  const refusal = refusalOf(asked, broker.access);
  if (asked.type === 'removeUser') return removed(server, asked.name, refusal);
  if (refusal !== null) return refusal;
  const isForeign = 'credential' in asked && isMosquitto(asked.credential.password);
  const why = isForeign ? await replication.formats.raise(FOREIGN_FORMATS) : null;
  if (why !== null) return refusedChange('LS_ACCESS_RELEASES', why);
  // Checks again whether this server is active, because raising the format can take a while.
  const refusedNow = await elsewhere(server);
  if (refusedNow !== null) return refusedNow;
  const op = { type: isForeign ? 'adopt' : 'access', change: opOf(asked) } as const;
  const work = async (): Promise<void> => {
    if (asked.type === 'addUser') await removal.endFormerSessions(asked.name);
    await proposed(server, op);
  };
  if ((await inTime(clock, work())) === 'unconfirmed') return unconfirmed();
  log.say({ level: 'info', text: `${doneText(asked)}, by an operator` });
  return { kind: 'done', rules: broker.access.ruleCount };
}

/**
 * Removes a user. Ends sessions that an interrupted removal may have left behind. `unknown`: the refusal if the user
 * does not exist.
 */
async function removed(server: ServerParts, name: string, unknown: Refusal | null): Promise<Report> {
  const { broker, removal, clock, log } = server;
  const ops = unknown === null ? removal.opsFor(name) : [];
  const work = async (): ReturnType<typeof removal.endSessions> => {
    await Promise.all(ops.map((op) => proposed(server, { type: 'access', change: op })));
    return removal.endSessions(name);
  };
  const ended = await inTime(clock, work());
  if (ended === 'unconfirmed') return unconfirmed();
  if (unknown !== null && ended.sessions === 0) return unknown;
  const gone = { rules: ops.filter(({ type }) => type === 'removeRule').length, ...ended };
  log.say({ level: 'info', text: `User ${name} was removed (${removedText(gone)}), by an operator` });
  return { kind: 'done', rules: broker.access.ruleCount, removed: gone };
}

/** If another operator has just removed the same thing, the command has succeeded. */
const proposed = ({ replication }: ServerParts, op: Extract<Op, { change: AccessOp }>): Promise<void> =>
  new Promise((resolve) => replication.pipeline.propose(op, () => resolve()));

function refusalOf(asked: Change, state: AccessState): Refusal | null {
  switch (asked.type) {
    case 'addUser':
    case 'setPassword':
      return userRefusal(asked, state);
    case 'removeUser':
      return state.user(asked.name) === null ? refusedChange('LS_ACCESS_NO_USER', asked.name) : null;
    case 'addRule': {
      const fault = faultInRule(asked.rule);
      if (fault !== null) return refusedChange('LS_ACCESS_CHANGE', fault);
      const isFull = state.ruleCount >= ACCESS_MAX.rules && !state.hasRule(asked.rule);
      return isFull ? refusedChange('LS_ACCESS_FULL', `${ACCESS_MAX.rules} rules`) : null;
    }
    case 'removeRule':
      return state.hasRule(asked.rule)
        ? null
        : refusedChange('LS_ACCESS_NO_RULE', ruleWords(asked.rule).join(' '));
    default:
      return unreachable(asked);
  }
}

function userRefusal(
  { type, name, credential: made }: Extract<Change, { type: 'addUser' | 'setPassword' }>,
  state: AccessState,
): Refusal | null {
  const inName = faultInName(name);
  if (inName !== null) return refusedChange('LS_ACCESS_CHANGE', `the name ${inName}`);
  const inCredential = faultInCredential(made);
  if (inCredential !== null) return refusedChange('LS_ACCESS_CHANGE', inCredential);
  const isThere = state.user(name) !== null;
  if (type === 'setPassword') return isThere ? null : refusedChange('LS_ACCESS_NO_USER', name);
  if (isThere) return refusedChange('LS_ACCESS_USER_THERE', name);
  return state.userCount >= ACCESS_MAX.users
    ? refusedChange('LS_ACCESS_FULL', `${ACCESS_MAX.users} users`)
    : null;
}

const opOf = (asked: Change): AccessOp =>
  asked.type === 'addUser' || asked.type === 'setPassword'
    ? { type: 'setUser', name: asked.name, credential: asked.credential }
    : asked;

/** Leaves out the credential. */
function doneText(asked: Change): string {
  switch (asked.type) {
    case 'addUser':
      return `User ${asked.name} was added`;
    case 'setPassword':
      return `The password of user ${asked.name} was changed`;
    case 'removeUser':
      return `User ${asked.name} was removed`;
    case 'addRule':
      return `A rule was added: ${ruleWords(asked.rule).join(' ')}`;
    case 'removeRule':
      return `A rule was removed: ${ruleWords(asked.rule).join(' ')}`;
    default:
      return unreachable(asked);
  }
}

type Code =
  | 'LS_ACCESS_NO_USER'
  | 'LS_ACCESS_NO_RULE'
  | 'LS_ACCESS_USER_THERE'
  | 'LS_ACCESS_FULL'
  | 'LS_ACCESS_CHANGE'
  | 'LS_ACCESS_RELEASES';
const refusedChange = (code: Code, what: string): Refusal => refused(code, accessOrderFaults[code](what));
