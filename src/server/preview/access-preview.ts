/** Previews changes of users, groups and rules, by making them in a copy of the state. */
import { countText, countWithNoun, type Clock, type SlicedWork } from '../../base/index.ts';
import {
  ruleRemovalOps,
  RULES_TOGETHER_MAX,
  type AccessOp,
  type AccessState,
} from '../../core/access/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { UserRemoval } from '../clients/user-removal.ts';
import { Affected, quoted } from './affected.ts';
import { runPreview } from './bounded.ts';
import { clientEffects, type ClientEffectDeps } from './client-effects.ts';

/** A change without its password. */
export type PlannedAccessChange =
  | Exclude<AccessOp, { type: 'setUser' }>
  | Readonly<{ type: 'addUser' | 'setPassword'; name: string }>;

export type AccessPreviewDeps = ClientEffectDeps &
  Readonly<{
    userRemoval: Pick<UserRemoval, 'rulesOf' | 'belongingsOf'>;
    profile: Readonly<{ ldap: Pick<Profile['ldap'], 'servers'> }>;
    clock: Clock;
  }>;

type Preview = Readonly<{ effects: readonly string[]; warnings: readonly string[] }>;

/** Never rejects. `mayOpen`: removing the last rule leaves the pair without rules. */
export const previewAccess = (
  deps: AccessPreviewDeps,
  changes: readonly PlannedAccessChange[],
  mayOpen: boolean,
): Promise<Preview> =>
  runPreview(deps.clock, preview(deps, changes, mayOpen), (warning) => ({
    effects: [],
    warnings: [warning],
  }));

function* preview(
  deps: AccessPreviewDeps,
  changes: readonly PlannedAccessChange[],
  mayOpen: boolean,
): SlicedWork<Preview> {
  const { broker, access, userRemoval } = deps;
  const state = broker.access;
  if (changes.every((change) => onlyAdds(change, deps))) return { effects: [], warnings: [] };
  const opsOf = (some: readonly PlannedAccessChange[]): AccessOp[] =>
    some.flatMap((change) => operationsOf(change, state, userRemoval, mayOpen));
  const states = [yield* state.copyWith(opsOf(changes))];
  // Only so many rules are added together, and the first ones deny what the later ones allow again.
  const first = state.ruleCount > 0 ? -1 : changes.findIndex(({ type }) => type === 'addRule');
  const hasMore = first >= 0 && first + RULES_TOGETHER_MAX < changes.length;
  if (hasMore) states.push(yield* state.copyWith(opsOf(changes.slice(0, first + RULES_TOGETHER_MAX))));
  const removed = new Set(changes.flatMap((change) => (change.type === 'removeUser' ? [change.name] : [])));
  const after = states.map((one) => access.alternative({ state: () => one }));
  const effects = yield* clientEffects(deps, { before: access, after, removed });
  if (first >= 0 && effects.length > 0)
    effects.unshift(
      hasMore
        ? `the pair has no rules yet. The first ${countText(RULES_TOGETHER_MAX)} deny everything else until the others are added`
        : first < changes.length - 1
          ? 'these are the first rules, so everything that they do not allow will be denied to all clients'
          : 'this is the first rule, so everything that it does not allow will be denied to all clients',
    );
  for (const name of removed) effects.push(...(yield* removalEffects(deps, name)));
  return { effects, warnings: [] };
}

/** Spares scripts that add many users or rules a preview for each. A new user may displace an account of the directory. */
const onlyAdds = (change: PlannedAccessChange, { broker: { access }, profile }: AccessPreviewDeps): boolean =>
  change.type === 'addRule'
    ? change.rule.effect === 'allow' && access.ruleCount > 0
    : change.type === 'addUser' && access.userCount > 0 && profile.ldap.servers.length === 0;

function operationsOf(
  change: PlannedAccessChange,
  state: AccessState,
  userRemoval: AccessPreviewDeps['userRemoval'],
  mayOpen: boolean,
): AccessOp[] {
  switch (change.type) {
    case 'addUser':
    case 'setPassword':
      // The server refuses to add a user who exists, and to change one who does not.
      return (state.user(change.name) === null) === (change.type === 'addUser')
        ? [{ type: 'setUser', name: change.name, credential: { password: null, scram: null } }]
        : [];
    case 'removeUser':
      return state.user(change.name) === null
        ? []
        : [...ruleRemovalOps(state, userRemoval.rulesOf(change.name)), change];
    case 'removeRule':
      return mayOpen ? [change] : ruleRemovalOps(state, [change.rule]);
    case 'addRule':
    case 'joinGroup':
    case 'leaveGroup':
      return [change];
  }
}

function* removalEffects({ userRemoval }: AccessPreviewDeps, name: string): SlicedWork<string[]> {
  const found = { session: new Affected(), queue: new Affected() };
  for (const one of userRemoval.belongingsOf(name)) {
    if (one !== null)
      found[one.kind].add(`${quoted(one.name)} (${countWithNoun(one.messages, 'message')})`, one.messages);
    yield;
  }
  return [
    ...found.session.texts('MQTT session', `will be deleted with ${found.session.messages}`),
    ...found.queue.texts(
      ['subscription or temporary queue', 'subscriptions or temporary queues'],
      `will be deleted with ${found.queue.messages}`,
    ),
  ];
}
