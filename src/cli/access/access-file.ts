/** Adds the users and rules of a file. Existing ones stay unchanged, so the command can be repeated. */
import { randomBytes } from 'node:crypto';
import { availableParallelism } from 'node:os';
import type { Command } from 'commander';
import { isServing, LIST_MS_MAX } from '../../admin/index.ts';
import { errorText, present } from '../../base/index.ts';
import { credentialFrom } from '../../io/passwords/index.ts';
import { useSideProcess } from '../../io/side/index.ts';
import { LARGE_FILE_BYTES_MAX, textIn } from '../../profile/index.ts';
import {
  accessIn,
  checkRoom,
  setupFaults,
  SetupFault,
  unknownNames,
  type NewUser,
} from '../../setup/index.ts';
import { asked, type AccessChange } from './access.ts';
import { exitCode } from '../exit-codes.ts';
import { clientsOf, onServer, profileOf, type ServerName, type TargetOptions } from '../target.ts';

const TELL_MS = 5_000;
/** Maximum number of unknown names to list. */
const NAMED_MAX = 10;

type Rule = Extract<AccessChange, { type: 'addRule' }>['rule'];

export function addAccess(program: Command): void {
  const access = program.command('access').description('add users and rules from a file');
  onServer(access, 'add', 'add the users and rules of a file')
    .argument('<file>', 'file in the format of `lockstep import`')
    .action(addAll);
}

async function addAll(server: ServerName, file: string, options: TargetOptions): Promise<void> {
  const content = await textIn(file, undefined, LARGE_FILE_BYTES_MAX).catch((error: unknown) => {
    const why = `can't be read (${errorText(error)})`;
    throw new SetupFault('LS_SETUP_FILE', setupFaults.LS_SETUP_FILE(file, why));
  });
  const { users, rules } = accessIn(file, content);
  const profile = await profileOf(server, options, 'look');
  const done = { users: 0, rules: 0, there: 0 };
  const total = users.length + rules.length;
  const id = randomBytes(8).toString('hex');
  const { own, peer } = clientsOf(profile);
  // Asks the active server first for each change.
  const status = await own.status().catch(() => null);
  const servers = status !== null && isServing(status) ? { own, peer } : { own: peer, peer: own };
  const there = await servers.own.get('/access', {}, { timeoutMs: LIST_MS_MAX });
  checkRoom(file, { users, rules }, there);
  tellOfUnknown(unknownNames(file, { users, rules }, there, profile.access));
  const add = async (change: AccessChange, count: number): Promise<boolean> => {
    const report = await asked(servers, change, { id, isLast: count === total });
    if (report.kind === 'done') done[change.type === 'addUser' ? 'users' : 'rules'] += 1;
    else if (report.code === 'LS_ACCESS_USER_THERE') done.there += 1;
    else {
      const what = 'name' in change ? `user ${change.name}` : `the rule for ${change.rule.who}`;
      console.error(`${what} was not added: ${report.why} [${report.code}]`);
      process.exitCode = exitCode('refused');
      return false;
    }
    return true;
  };
  const summary = (): string => `Added: ${done.users} users and ${done.rules} rules.`;
  let isWhole = true;
  let [count, told] = [0, performance.now()];
  // The side process hashes one password per CPU, and this process only four at the same time.
  const side = useSideProcess();
  try {
    for await (const change of changesIn(users, rules)) {
      count += 1;
      const isAdded = add(change, count);
      // Without its last rules, a file may deny too little.
      isAdded.catch(() =>
        console.error(`${summary()} ${total - count + 1} were not added; run the command again.`),
      );
      if (!(isWhole = await isAdded)) break;
      if (performance.now() - told < TELL_MS) continue;
      told = performance.now();
      console.error(`${count} of ${total} done`);
    }
  } finally {
    side.end();
  }
  const kept = done.there === 0 ? '' : ` ${done.there} users already existed and keep their passwords.`;
  const rest = isWhole ? '' : ' The rest of the file was skipped; fix the error and run the command again.';
  console.log(`${summary()}${kept}${rest}`);
}

function tellOfUnknown(names: readonly string[]): void {
  if (names.length === 0) return;
  const more = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : '';
  console.error(
    `These names in rules have no user yet: ${names.slice(0, NAMED_MAX).join(', ')}${more}. Their rules apply to clients with a certificate for that name, or to users that you add later.`,
  );
}

/**
 * Yields users first, because the first rule denies everything that no rule allows. Hashes passwords ahead on all
 * CPUs.
 */
async function* changesIn(users: readonly NewUser[], rules: readonly Rule[]): AsyncGenerator<AccessChange> {
  const ahead: Promise<Credential>[] = [];
  for (const [at, { name }] of users.entries()) {
    while (ahead.length < availableParallelism() && at + ahead.length < users.length) {
      const credential = credentialOf(present(users[at + ahead.length], 'a user of the file'));
      // The error is reported when this user is added.
      credential.catch(() => undefined);
      ahead.push(credential);
    }
    yield { type: 'addUser', name, credential: await present(ahead.shift(), 'a pending hash') };
  }
  for (const rule of rules) yield { type: 'addRule', rule };
}

type Credential = Extract<AccessChange, { type: 'addUser' }>['credential'];

async function credentialOf({ password }: NewUser): Promise<Credential> {
  if (password === null) return { password: null, scram: null };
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
