/**
 * Lists and changes users and rules. A change is replicated like a client's message, and is done once both servers
 * have it.
 */
import { requireMemory } from './require-memory.ts';
import * as z from 'zod';
import {
  AdminError,
  adminErrors,
  listOf,
  userRemovalText,
  resultSchema,
  plainPassword,
  raiseFormatSchema,
  type RequestContext,
  type ApiRefusal,
} from '../../admin/index.ts';
import {
  addToTopN,
  EXCHANGE_FAMILY_PREFIX,
  isFamily,
  LIMITS,
  turnsOf,
  unreachable,
  type SlicedWork,
} from '../../base/index.ts';
import {
  CLOSING_RULE,
  credentialIssue,
  isClosingRule,
  ruleRemovalOps,
  DIRECTORY_PREFIX,
  userNameIssue,
  ruleIssue,
  isMosquitto,
  isRabbitMq,
  RABBITMQ_ALGORITHMS,
  ruleArguments,
  type Rule,
  type AccessOp,
  type AccessState,
  type Credential,
  type User,
} from '../../core/access/index.ts';
import { SortedMap, type Op } from '../../core/broker/index.ts';
import { serves } from '../../core/pair/index.ts';
import { credentialFrom } from '../../io/passwords/index.ts';
import { withCommitTimeout, unconfirmedResult } from '../commit-timeout.ts';
import { refusedConsumers } from '../doctor/refused-consumers.ts';
import { literalWarning, RuleChecks } from '../doctor/rule-checks.ts';
import { accessApiErrors } from '../errors.ts';
import type { ServerContext } from '../context.ts';
import type { PlannedAccessChange } from '../preview/index.ts';
import { refuseUnlessActive, endpoint, refusedResult } from './admin-endpoint.ts';
import { groupAsStored, joinRefusal, leaveRefusal, ruleAsStored } from './access-groups.ts';
import { hashIfPlain } from './hash-password.ts';
import { requireCurrent } from './require-current.ts';

export const ruleSchema = z.strictObject({
  effect: z.enum(['allow', 'deny']),
  who: z.string(),
  isGroup: z.literal(true).optional().describe('`who` is the name or DN of a group.'),
  action: z.enum(['publish', 'subscribe', 'both']),
  filter: z
    .string()
    .describe(
      'A topic filter, a family of queues with their dead letters such as `queues#HR.*`, or one of exchanges such as `exchanges#HR.*`.',
    ),
  clientId: z.nullable(z.string()),
});

const userRow = z.object({
  name: z.string(),
  hasPassword: z.boolean(),
  hasScram: z.boolean(),
  groups: listOf(z.string()).optional().describe('Absent if the user is in no group.'),
});
type UserRow = z.infer<typeof userRow>;

/** A pair can have 100,000 users and as many rules. */
const FIRST_MAX = 1_000;

export const accessEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists users and access rules.',
  query: { first: `only this many users and rules, up to ${FIRST_MAX}` },
  responseSchema: z.object({
    isServing: z.boolean(),
    counts: z.object({ users: z.number(), rules: z.number() }).describe('Totals, regardless of the query.'),
    anonymous: z
      .enum(['loopback', 'allow', 'deny'])
      .describe('`access.anonymous`, as this server runs with it.'),
    passwordless: z.enum(['allow', 'deny']).describe('The same for `access.passwordless`.'),
    users: listOf(userRow),
    rules: listOf(z.object(ruleSchema.shape)),
    warnings: listOf(z.object({ rule: z.object(ruleSchema.shape), text: z.string() })).describe(
      'The listed rules that probably cover something else than intended.',
    ),
  }),
  handle: async (server, _, { query }) => {
    const { pair, profile, clock } = server;
    const { access } = server.broker;
    const first = query.get('first');
    const max = first === null ? null : Number(first);
    if (max !== null && !(max >= 0 && max <= FIRST_MAX))
      throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY(`first=, up to ${FIRST_MAX}`));
    const rules = access.rules().slice(0, max ?? Infinity);
    const warnings: { rule: Rule; text: string }[] = [];
    await turnsOf(clock).each(rules, (one) => {
      const text = literalWarning(server, one);
      if (text !== null) warnings.push({ rule: one, text });
    });
    return {
      isServing: serves(pair.state),
      counts: { users: access.userCount, rules: access.ruleCount },
      anonymous: profile.access.anonymous,
      passwordless: profile.access.passwordless,
      users: await turnsOf(clock).run(userRows(access, max)),
      rules,
      warnings,
      ...(query.get('lost') === 'yes' && { lostRights: [] }),
    };
  },
});

const isBefore = (a: User, b: User): boolean => a.name < b.name;

/** Sorts by name. The first few are found without sorting all users. */
function* userRows(access: AccessState, max: number | null): SlicedWork<UserRow[]> {
  const all = new SortedMap<User>();
  const first: User[] = [];
  for (const user of access.users()) {
    if (max === null) all.set(user.name, user);
    else addToTopN(first, user, isBefore, max);
    yield;
  }
  const rows: UserRow[] = [];
  for (const { name, credential } of max === null ? all.valuesFrom('') : first) {
    const row = { name, hasPassword: credential.password !== null, hasScram: credential.scram !== null };
    const groups = access.memberships.groupsOf(name).sort();
    rows.push(groups.length === 0 ? row : { ...row, groups });
    yield;
  }
  return rows;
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
      z.strictObject({ algorithm: z.enum(RABBITMQ_ALGORITHMS), salt: bytes, hash: bytes }),
    ]),
  ),
  scram: z.nullable(z.strictObject({ iterations: z.int(), salt: bytes, storedKey: bytes, serverKey: bytes })),
});
const credential = z.union([record, plainPassword]);
/** The active server also checks names, filters and credentials. */
const change = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('addUser'), name: z.string(), credential }),
  z.strictObject({ type: z.literal('setPassword'), name: z.string(), credential }),
  z.strictObject({ type: z.literal('removeUser'), name: z.string() }),
  z.strictObject({ type: z.literal('addRule'), rule: ruleSchema, raiseFormat: raiseFormatSchema }),
  z.strictObject({ type: z.literal('removeRule'), rule: ruleSchema }),
  z.strictObject({
    type: z.literal('joinGroup'),
    name: z.string(),
    group: z.string(),
    raiseFormat: raiseFormatSchema,
  }),
  z.strictObject({ type: z.literal('leaveGroup'), name: z.string(), group: z.string() }),
]);
type RequestedChange = z.infer<typeof change>;
type WithHashedPassword<A> = A extends { credential: unknown }
  ? Omit<A, 'credential'> & Readonly<{ credential: z.infer<typeof record> }>
  : A;
type Change = WithHashedPassword<RequestedChange>;

const changed = resultSchema({
  rules: z.number(),
  isClosed: z
    .literal(true)
    .optional()
    .describe(
      'The only rule is `deny * publish $SYS`, which replaces the last one. Clients are denied everything.',
    ),
  warning: z
    .string()
    .optional()
    .describe('The change was made, but a rule probably covers something else than intended.'),
  removed: z
    .object({ rules: z.number(), sessions: z.number(), messages: z.number() })
    .optional()
    .describe('What was removed together with a user.'),
  stays: listOf(z.string())
    .optional()
    .describe(
      'Up to 20 queues and retained messages that a removed user has left behind, and that a new user of that name could read.',
    ),
});
type Report = z.infer<typeof changed>;

export const accessChangeEndpoint = endpoint({
  role: 'decide',
  meaning: 'Adds, changes or removes a user, a member of a group, or a rule.',
  query: { open: '`yes`: removing the last rule leaves the pair without rules, which allows everything' },
  requestSchema: change,
  expectedBody: 'a change of users or rules',
  responseSchema: changed,
  needsActive: () => true,
  // Additions from a file get one event. Each removal gets its own.
  event: (body, { batch }) =>
    batch !== null && isAddition(body)
      ? null
      : {
          order: 'access',
          why:
            'name' in body
              ? `${body.type} ${body.name}${'group' in body ? `: ${body.group}` : ''}`
              : `${body.type} for ${body.rule.who}: ${ruleArguments(body.rule).join(' ')}`,
        },
  removed: (result) => (result.removed?.messages ? userRemovalText(result.removed) : null),
  handle: async (server, body, context) => {
    const { batch, principal, query } = context;
    const stored = asStored(await withHashedPassword(body, context), server);
    const made = await applyChange(server, stored, query.get('open') === 'yes');
    if (batch !== null && isAddition(body)) server.batches.recordChange(batch, principal.name, body, made);
    const warning = made.kind === 'done' ? await warningOf(server, body, stored, batch !== null) : null;
    return warning === null ? made : { ...made, warning };
  },
});

/** With more users and rules, those of a file are not compared with all others. `lockstep doctor` does that. */
const COMPARED_MAX = 1_000;

export async function warningOf(
  server: ServerContext,
  typed: RequestedChange,
  stored: Change,
  isFromFile: boolean,
): Promise<string | null> {
  const [checks, turns, { access }] = [new RuleChecks(server), turnsOf(server.clock), server.broker];
  if (isFromFile && access.userCount + access.ruleCount > COMPARED_MAX)
    return stored.type === 'addRule' ? literalWarning(server, stored.rule) : null;
  if (stored.type === 'addUser' || stored.type === 'joinGroup') return turns.run(checks.ofUser(stored.name));
  if (stored.type !== 'addRule' || typed.type !== 'addRule') return null;
  // The consumers come first, because they are about to be disconnected.
  const why =
    (await turns.run(refusedConsumers(server, stored.rule))) ?? (await turns.run(checks.ofRule(stored.rule)));
  // Each rule of a file would wait for the timeout.
  if (
    why !== null ||
    (isFromFile && server.profile.ldap.servers.length > 0 && server.directory.status?.state !== 'up')
  )
    return why;
  return checks.inDirectory(stored.rule, typed.rule.who);
}

async function withHashedPassword(body: RequestedChange, context: RequestContext): Promise<Change> {
  if (!('credential' in body)) return body;
  const made = (password: string): Promise<Credential> =>
    credentialFrom({ password, isGenerated: false, scramIterations: null });
  return { ...body, credential: await hashIfPlain(body.credential, context, made) };
}

export function asStored<C extends Change | PlannedAccessChange>(
  body: C,
  { broker, profile }: ServerContext,
): C {
  if ('rule' in body) return { ...body, rule: ruleAsStored(body.rule, broker.access, profile.ldap) };
  return 'group' in body ? { ...body, group: groupAsStored(body, broker.access) ?? body.group } : body;
}

const isAddition = ({ type }: Pick<RequestedChange, 'type'>): boolean =>
  type === 'addUser' || type === 'addRule' || type === 'joinGroup';

async function applyChange(server: ServerContext, body: Change, mayOpen: boolean): Promise<Report> {
  const { broker, userRemoval, log } = server;
  const refusal = refusalOf(body, broker.access) ?? changeTooNew(server, body);
  if (body.type === 'removeUser') return removed(server, body.name, refusal);
  if (refusal !== null) return refusal;
  if (
    body.type === 'addUser' &&
    body.name.startsWith(DIRECTORY_PREFIX) &&
    server.profile.ldap.servers.length > 0
  )
    return refusedChange(
      'LS_ACCESS_CHANGE',
      `names that start with ${DIRECTORY_PREFIX} belong to the directory`,
    );
  const isForeign = 'credential' in body && isMosquitto(body.credential.password);
  // Checks again whether this server is active, because hashing a password can take a while.
  const notActive = await refuseUnlessActive(server);
  if (notActive !== null) return notActive;
  const op = { type: isForeign ? 'adopt' : 'access', change: opOf(body) } as const;
  const noMemory = requireMemory(server, op);
  if (noMemory !== null) return noMemory;
  const work = async (): Promise<void> => {
    if (body.type === 'addUser') await userRemoval.endOrphanedSessions(body.name);
    await (body.type === 'removeRule' && !mayOpen ? removeRules(server, [body.rule]) : propose(server, op));
  };
  if ((await withCommitTimeout(server, work())) === 'unconfirmed') return unconfirmedResult();
  const isClosed = isClosedToAll(broker.access);
  if (isClosed && body.type === 'removeRule' && isClosingRule(body.rule))
    return refusedResult('LS_ACCESS_LAST_RULE', accessApiErrors.LS_ACCESS_LAST_RULE());
  log.write({ level: 'info', text: `${doneText(body)}, by an operator` });
  return { kind: 'done', rules: broker.access.ruleCount, ...(isClosed && { isClosed }) };
}

/**
 * Removes a user. Ends sessions that an interrupted removal may have left behind. `unknown`: the refusal if the user
 * does not exist.
 */
async function removed(server: ServerContext, name: string, unknown: ApiRefusal | null): Promise<Report> {
  const { broker, userRemoval, log } = server;
  const rules = unknown === null ? userRemoval.rulesOf(name) : [];
  const work = async (): ReturnType<typeof userRemoval.endSessions> => {
    if (unknown === null) await removeRules(server, rules, [{ type: 'removeUser', name }]);
    return userRemoval.endSessions(name);
  };
  const ended = await withCommitTimeout(server, work());
  if (ended === 'unconfirmed') return unconfirmedResult();
  if (unknown !== null && ended.sessions === 0) return unknown;
  const gone = { rules: rules.length, ...ended };
  log.write({ level: 'info', text: `User ${name} was removed (${userRemovalText(gone)}), by an operator` });
  const stays = await userRemoval.leftBehind(name);
  return {
    kind: 'done',
    rules: broker.access.ruleCount,
    removed: gone,
    ...(isClosedToAll(broker.access) && { isClosed: true }),
    ...(stays.length > 0 && { stays }),
  };
}

/** Number of rules to remove in one entry. */
const REMOVED_MAX = 1_000;

/**
 * Decides on the state that each entry will meet, because another operator may be removing the other rules. `last`:
 * further operations for the last entry.
 */
async function removeRules(
  { broker, replication }: ServerContext,
  rules: readonly Rule[],
  last: readonly AccessOp[] = [],
): Promise<void> {
  const entries = Math.max(1, Math.ceil(rules.length / REMOVED_MAX));
  const decide = (n: number): Op[] =>
    [
      ...ruleRemovalOps(broker.access, rules.slice(n * REMOVED_MAX, (n + 1) * REMOVED_MAX)),
      ...(n === entries - 1 ? last : []),
    ].map((op) => ({ type: 'access', change: op }));
  const commit = (n: number): Promise<void> =>
    new Promise((resolve) => replication.pipeline.proposeExclusive(() => decide(n), resolve));
  await Promise.all(Array.from({ length: entries }, (_, n) => commit(n)));
}

const isClosedToAll = (access: AccessState): boolean =>
  access.ruleCount === 1 && access.hasRule(CLOSING_RULE);

/** If another operator has just removed the same thing, the command has succeeded. */
const propose = ({ replication }: ServerContext, op: Extract<Op, { change: AccessOp }>): Promise<void> =>
  new Promise((resolve) => replication.pipeline.propose(op, () => resolve()));

function refusalOf(body: Change, state: AccessState): ApiRefusal | null {
  switch (body.type) {
    case 'addUser':
    case 'setPassword':
      return userRefusal(body, state);
    case 'removeUser':
      return state.user(body.name) === null ? refusedChange('LS_ACCESS_NO_USER', body.name) : null;
    case 'joinGroup':
      return joinRefusal(body, state);
    case 'leaveGroup':
      return leaveRefusal(body, state);
    case 'addRule':
      return ruleRefusal(body.rule, state);
    case 'removeRule':
      return state.hasRule(body.rule)
        ? null
        : refusedChange('LS_ACCESS_NO_RULE', ruleArguments(body.rule).join(' '));
    default:
      return unreachable(body);
  }
}

function changeTooNew(server: ServerContext, body: Change): ApiRefusal | null {
  if (body.type === 'addRule') return ruleTooNew(server, body.rule);
  return 'credential' in body && isRabbitMq(body.credential.password)
    ? requireCurrent(server, "RabbitMQ's password hashes")
    : null;
}

export const ruleTooNew = (server: ServerContext, { filter }: Rule): ApiRefusal | null =>
  filter.startsWith(EXCHANGE_FAMILY_PREFIX) ? requireCurrent(server, 'rules for exchanges') : null;

export function ruleRefusal(
  rule: Rule,
  state: Pick<AccessState, 'hasRule' | 'familyCountOf' | 'ruleCount'>,
): ApiRefusal | null {
  const issue = ruleIssue(rule);
  if (issue !== null) return refusedChange('LS_ACCESS_CHANGE', issue);
  if (state.hasRule(rule)) return null;
  if (isFamily(rule.filter) && state.familyCountOf(rule) >= LIMITS.familiesPerUser)
    return refusedChange(
      'LS_ACCESS_FULL',
      `${LIMITS.familiesPerUser} families of queues and exchanges for one ${rule.isGroup ? 'group' : 'user'}`,
    );
  return state.ruleCount >= LIMITS.rules ? refusedChange('LS_ACCESS_FULL', `${LIMITS.rules} rules`) : null;
}

function userRefusal(
  { type, name, credential: made }: Extract<Change, { type: 'addUser' | 'setPassword' }>,
  state: AccessState,
): ApiRefusal | null {
  const inName = userNameIssue(name);
  if (inName !== null) return refusedChange('LS_ACCESS_CHANGE', `the name ${inName}`);
  const inCredential = credentialIssue(made);
  if (inCredential !== null) return refusedChange('LS_ACCESS_CHANGE', inCredential);
  const isThere = state.user(name) !== null;
  if (type === 'setPassword') return isThere ? null : refusedChange('LS_ACCESS_NO_USER', name);
  if (isThere) return refusedChange('LS_ACCESS_USER_THERE', name);
  return state.userCount >= LIMITS.users ? refusedChange('LS_ACCESS_FULL', `${LIMITS.users} users`) : null;
}

const opOf = (body: Change): AccessOp =>
  body.type === 'addUser' || body.type === 'setPassword'
    ? { type: 'setUser', name: body.name, credential: body.credential }
    : body;

/** Leaves out the credential. */
function doneText(body: Change): string {
  switch (body.type) {
    case 'addUser':
      return `User ${body.name} was added`;
    case 'setPassword':
      return `The password of user ${body.name} was changed`;
    case 'removeUser':
      return `User ${body.name} was removed`;
    case 'joinGroup':
      return `User ${body.name} was added to the group ${body.group}`;
    case 'leaveGroup':
      return `User ${body.name} was removed from the group ${body.group}`;
    case 'addRule':
      return `A rule was added: ${ruleArguments(body.rule).join(' ')}`;
    case 'removeRule':
      return `A rule was removed: ${ruleArguments(body.rule).join(' ')}`;
    default:
      return unreachable(body);
  }
}

type Code =
  | 'LS_ACCESS_NO_USER'
  | 'LS_ACCESS_NO_RULE'
  | 'LS_ACCESS_USER_THERE'
  | 'LS_ACCESS_FULL'
  | 'LS_ACCESS_CHANGE';
const refusedChange = (code: Code, what: string): ApiRefusal =>
  refusedResult(code, accessApiErrors[code](what));
