/** Adds the users and rules of a file. Existing ones stay unchanged, so the command can be repeated. */
import { randomBytes } from 'node:crypto';
import { availableParallelism } from 'node:os';
import type { Command } from 'commander';
import { AddedAccess, AdminError, isServing, LIST_MS_MAX } from '../../admin/index.ts';
import { errorText, pluralText, required, type ServerName } from '../../base/index.ts';
import { needsGroupRules, RULES_TOGETHER_MAX } from '../../core/access/index.ts';
import { credentialFrom } from '../../io/passwords/index.ts';
import { useSideProcess } from '../../io/side-process/index.ts';
import { LARGE_FILE_BYTES_MAX, readTextFile, profileOptions } from '../../profile/index.ts';
import {
  parseAccessFile,
  rabbitMqRecordIn,
  checkAccessLimits,
  checkMembers,
  setupErrors,
  SetupError,
  unknownNames,
  type AccessFile,
  type NewUser,
} from '../../setup/index.ts';
import {
  confirmAccessChanges,
  requestAccessChange,
  requestRules,
  type AccessChange,
} from './active-server.ts';
import { printRuleWarning } from './rule.ts';
import { confirmEffects, YES_TO_EFFECTS } from '../terminal/confirm.ts';
import { exitCode } from '../exit-codes.ts';
import { serverCommand, type TargetOptions } from '../target-options.ts';
import { serversOf } from './servers.ts';

const PROGRESS_INTERVAL_MS = 5_000;
/** Maximum number of unknown names to list. */
const UNKNOWN_NAMES_MAX = 10;
const ONE_BY_ONE =
  'the active server has the last release, which adds rules one by one. The first one removes the subscriptions that it does not allow';
const USUAL_NAMES = {
  anonymousName: profileOptions.access.anonymousName.default,
  certificateNames: profileOptions.access.certificateNames.default,
};

export function addAccessCommand(program: Command): void {
  const access = program.command('access').description('add users and rules from a file');
  serverCommand(access, 'add', 'add the users, groups and rules of a file')
    .argument('<file>', 'file in the format of `lockstep import`')
    .option('--yes', YES_TO_EFFECTS, false)
    .action(addAll);
}

async function addAll(
  server: ServerName,
  file: string,
  options: TargetOptions & Readonly<{ yes: boolean }>,
): Promise<void> {
  const content = await readTextFile(file, undefined, LARGE_FILE_BYTES_MAX).catch((error: unknown) => {
    const why = `can't be read (${errorText(error)})`;
    throw new SetupError('LS_SETUP_FILE', setupErrors.LS_SETUP_FILE(file, why));
  });
  const { users, rules, members = [] } = parseAccessFile(file, content);
  const { own, peer, profile } = await serversOf(server, options);
  const done = { added: new AddedAccess(), there: 0 };
  const total = users.length + members.length + rules.length;
  const id = randomBytes(8).toString('hex');
  // Asks the active server first for each change.
  const status = await own.status().catch(() => null);
  const servers = status !== null && isServing(status) ? { own, peer } : { own: peer, peer: own };
  const there = await servers.own.get('/access', {}, { timeoutMs: LIST_MS_MAX });
  checkAccessLimits(file, { users, rules }, there);
  checkMembers(file, { users, rules, members }, there);
  warnOfUnknownNames(unknownNames(file, { users, rules }, there, profile?.access ?? USUAL_NAMES));
  const isClosed = profile?.access.withoutRules === 'deny';
  const ordered = orderedRules(rules, isClosed);
  // Alone, the first rule would remove the subscriptions that the others allow.
  const together =
    !isClosed && there.rules.length === 0 && rules.length > 1 ? ordered.slice(0, RULES_TOGETHER_MAX) : [];
  await confirmAccessChanges(server, options, [
    ...users.map(({ name }) => ({ type: 'addUser', name }) as const),
    ...members.map((member) => ({ type: 'joinGroup', ...member }) as const),
    ...ordered.map((rule) => ({ type: 'addRule', rule }) as const),
  ]);
  const add = async (change: AccessChange, count: number): Promise<boolean> => {
    const report = await requestAccessChange(servers, change, { batch: { id, isLast: count === total } });
    if (report.kind === 'done' && report.warning !== undefined) {
      if ('rule' in change) printRuleWarning(change.rule, report.warning);
      else console.error(`Warning: ${report.warning}. [LS_ACCESS_LITERAL]`);
    }
    if (report.kind === 'done') done.added.count(change);
    else if (report.code === 'LS_ACCESS_USER_THERE') done.there += 1;
    else {
      const what = 'name' in change ? `user ${change.name}` : `the rule for ${change.rule.who}`;
      console.error(
        `${what} was not added${'group' in change ? ` to ${change.group}` : ''}: ${report.why} [${report.code}]`,
      );
      process.exitCode = exitCode('refused');
      return false;
    }
    return true;
  };
  const addTogether = async (before: number): Promise<boolean> => {
    const batch = { id, isLast: before + together.length === total };
    const report = await requestRules(servers, together, batch).catch((error: unknown) => {
      if (error instanceof AdminError && error.code === 'LS_ADMIN_OLD') return null;
      throw error;
    });
    if (report === null) {
      await confirmEffects({ warnings: [], effects: [ONE_BY_ONE] }, options);
      for (const [n, rule] of together.entries())
        if (!(await add({ type: 'addRule', rule }, before + n + 1))) return false;
    } else if (report.kind === 'done') {
      for (const { rule, text } of report.warnings) printRuleWarning(rule, text);
      for (const rule of together) done.added.count({ rule });
    } else {
      console.error(`the rules were not added: ${report.why} [${report.code}]`);
      process.exitCode = exitCode('refused');
      return false;
    }
    return true;
  };
  const summary = (): string => `Added: ${done.added.text}.`;
  let isComplete = true;
  let [count, reportedAt] = [0, performance.now()];
  // The side process hashes one password per CPU, and this process only four at the same time.
  const side = useSideProcess();
  try {
    for await (const change of changesIn(
      { users, rules: ordered.slice(together.length), members },
      together.length > 0,
    )) {
      const before = count;
      count += change === 'firstRules' ? together.length : 1;
      const isAdded = change === 'firstRules' ? addTogether(before) : add(change, count);
      // Without its last rules, a file may deny too little.
      isAdded.catch(() =>
        console.error(
          `${summary()} ${total - done.there - done.added.total} were not added; run the command again.`,
        ),
      );
      if (!(isComplete = await isAdded)) break;
      if (count === total || performance.now() - reportedAt < PROGRESS_INTERVAL_MS) continue;
      reportedAt = performance.now();
      console.error(`${count} of ${total} done`);
    }
  } finally {
    side.end();
  }
  const kept =
    done.there === 0
      ? ''
      : ` ${pluralText(done.there, 'user already existed and keeps the password', 'users already existed and keep their passwords')}.`;
  const rest = isComplete
    ? ''
    : ' The rest of the file was skipped; fix the error and run the command again.';
  console.log(`${summary()}${kept}${rest}`);
}

function warnOfUnknownNames(names: readonly string[]): void {
  if (names.length === 0) return;
  const more = names.length > UNKNOWN_NAMES_MAX ? ` and ${names.length - UNKNOWN_NAMES_MAX} more` : '';
  console.error(
    `These names in rules have no user yet: ${names.slice(0, UNKNOWN_NAMES_MAX).join(', ')}${more}. Their rules apply to clients with a certificate for that name, or to users that you add later.`,
  );
}

/** `isClosed`: the pair allows nothing without rules. Denials then come first, so that it never allows too much. */
function orderedRules(rules: AccessFile['rules'], isClosed: boolean): AccessFile['rules'] {
  // The last release may refuse families and groups. No rule must then allow what one of them would deny.
  const ordered = [...rules.filter(needsGroupRules), ...rules.filter((rule) => !needsGroupRules(rule))];
  return isClosed
    ? ordered.sort((one, other) => Number(one.effect === 'allow') - Number(other.effect === 'allow'))
    : ordered;
}

/** Yields users first, because the first rule denies everything that no rule allows. Hashes passwords ahead on all CPUs. */
async function* changesIn(
  { users, rules, members = [] }: AccessFile,
  hasFirstRules: boolean,
): AsyncGenerator<AccessChange | 'firstRules'> {
  const pendingHashes: Promise<Credential>[] = [];
  for (const [at, { name }] of users.entries()) {
    while (pendingHashes.length < availableParallelism() && at + pendingHashes.length < users.length) {
      const credential = credentialOf(required(users[at + pendingHashes.length], 'a user of the file'));
      // The error is reported when this user is added.
      credential.catch(() => undefined);
      pendingHashes.push(credential);
    }
    yield { type: 'addUser', name, credential: await required(pendingHashes.shift(), 'a pending hash') };
  }
  for (const member of members) yield { type: 'joinGroup', ...member };
  if (hasFirstRules) yield 'firstRules';
  for (const rule of rules) yield { type: 'addRule', rule };
}

type Credential = Extract<AccessChange, { type: 'addUser' }>['credential'];

async function credentialOf({ password }: NewUser): Promise<Credential> {
  if (password === null) return { password: null, scram: null };
  const imported = rabbitMqRecordIn(password);
  if (imported !== null) return { password: imported, scram: null };
  const [, iterations = '0', salt, hash] = /^\$(?:6|7\$(\d+))\$([^$]+)\$([^$]+)$/.exec(password) ?? [];
  if (salt === undefined || hash === undefined)
    return credentialFrom({ password, isGenerated: false, scramIterations: null });
  const record = {
    iterations: Number(iterations),
    salt: Buffer.from(salt, 'base64'),
    hash: Buffer.from(hash, 'base64'),
  };
  return { password: record, scram: null };
}
