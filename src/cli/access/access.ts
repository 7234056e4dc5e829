/**
 * Sends commands and queries to the active server, whichever server the user has named. Also changes and lists users
 * and rules in this way.
 */
import {
  AdminFault,
  LIST_MS_MAX,
  removedText,
  type Batch,
  type Refusal,
  type Removed,
} from '../../admin/index.ts';
import { present, typedFault } from '../../base/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliFault, cliFaults } from '../faults.ts';
import type { Profile } from '../../profile/index.ts';
import {
  clientsOf,
  profileOf,
  type AnswerTo,
  type BodyOf,
  type ServerClient,
  type ServerName,
  type TargetOptions,
} from '../target.ts';

export type AccessChange = BodyOf<'POST /access'>;

/** Makes a change and prints the result. Returns true if it was made. */
export async function changed(
  server: ServerName,
  options: TargetOptions,
  change: AccessChange,
  done: string,
): Promise<boolean> {
  const report = await asked(await profileOf(server, options, 'look'), change);
  if (report.kind === 'done') {
    console.log(done);
    if (report.removed !== undefined) tellOfRemoved(report.removed);
    tellOfRules(change, report.rules);
    return true;
  }
  tellRefusal(report);
  return false;
}

/** Prints why the active server did not do something, and sets the exit code. */
export function tellRefusal({ kind, why, code }: Refusal): void {
  console.error(`${kind === 'refused' ? 'refused' : 'not confirmed'}: ${why} [${code}]`);
  process.exitCode = exitCode('refused');
}

/** Lets several requests use the same connections. */
type Servers = ReturnType<typeof clientsOf>;

/** Returns the response of the active server. */
export function asked(
  servers: Profile | Servers,
  change: AccessChange,
  batch: Batch | null = null,
): Promise<AnswerTo<'POST /access'>> {
  refuseOdd(change);
  return byWhoServes(servers, (client) => client.post('/access', change, { batch }));
}

/** Refuses new names that clients would not send in this form. Existing ones can still be changed and removed. */
function refuseOdd(change: AccessChange): void {
  const texts =
    change.type === 'addUser'
      ? { 'the name': change.name }
      : change.type === 'addRule'
        ? {
            'the name': change.rule.who,
            'the filter': change.rule.filter,
            'the pattern': change.rule.clientId,
          }
        : {};
  for (const [what, text] of Object.entries(texts)) {
    const why = text === null ? null : typedFault(text);
    if (why !== null) throw new CliFault('LS_CLI_TEXT', cliFaults.LS_CLI_TEXT(what, why), exitCode('usage'));
  }
}

export const listed = async (server: ServerName, options: TargetOptions): Promise<AnswerTo<'GET /access'>> =>
  seenByWhoServes(await profileOf(server, options, 'look'), (client) =>
    client.get('/access', {}, { timeoutMs: LIST_MS_MAX }),
  );

/** Returns the response of the active server. If none is active, that of the server that was asked. */
export async function seenByWhoServes<T extends Readonly<{ isServing: boolean }>>(
  profile: Profile,
  ask: (client: ServerClient) => Promise<T>,
): Promise<T> {
  const { own, peer } = clientsOf(profile);
  const mine = await answered(() => ask(own));
  if (!(mine instanceof AdminFault) && mine.isServing) return mine;
  const other = await answered(() => ask(peer));
  if (!(other instanceof AdminFault) && (other.isServing || mine instanceof AdminFault)) return other;
  if (mine instanceof AdminFault) throw mine;
  return mine;
}

/** Sends a command to both servers in turn, because only the active one accepts it. */
export async function byWhoServes<T extends Readonly<{ kind: string; code?: string }>>(
  servers: Profile | Servers,
  order: (client: ServerClient) => Promise<T>,
): Promise<T> {
  const { own, peer } = 'own' in servers ? servers : clientsOf(servers);
  const faults: AdminFault[] = [];
  let elsewhere: T | null = null;
  for (const client of [own, peer]) {
    const report = await answered(() => order(client));
    if (report instanceof AdminFault) faults.push(report);
    else if (report.kind === 'refused' && report.code === 'LS_ACCESS_ELSEWHERE') elsewhere = report;
    else return report;
  }
  // No server accepted. The error of a server that is responding is more useful than the refusal of the standby.
  const unable = faults.find(({ code }) => code !== 'LS_ADMIN_SILENT');
  if (unable === undefined && elsewhere !== null) return elsewhere;
  throw unable ?? present(faults.at(-1), 'the error of a server that did not accept the command');
}

/** Errors after which the other server is asked: this one is not responding, or runs an older release. */
const CAN_NOT: readonly string[] = ['LS_ADMIN_SILENT', 'LS_ADMIN_OLD', 'LS_ADMIN_NO_TLS'];

/**
 * Returns the responses of both servers; null for one that is unavailable. If neither can, throws the error of `on`.
 */
export async function fromBoth<T>(
  on: ServerName,
  options: TargetOptions,
  ask: (client: ServerClient) => Promise<T>,
): Promise<Readonly<Record<ServerName, T | null>>> {
  const { own, peer } = clientsOf(await profileOf(on, options, 'look'));
  const other = await unlessUnable(() => ask(peer));
  const mine = other === null ? await ask(own) : await unlessUnable(() => ask(own));
  return on === 'primary' ? { primary: mine, secondary: other } : { primary: other, secondary: mine };
}

export async function unlessUnable<T>(ask: () => Promise<T>): Promise<T | null> {
  const answer = await answered(ask);
  return answer instanceof AdminFault ? null : answer;
}

/** Returns the error if that server is unavailable. Throws all others. */
async function answered<T>(ask: () => Promise<T>): Promise<T | AdminFault> {
  try {
    return await ask();
  } catch (error) {
    if (error instanceof AdminFault && CAN_NOT.includes(error.code)) return error;
    throw error;
  }
}

function tellOfRemoved(removed: Removed): void {
  const { rules, sessions, messages } = removed;
  if (rules + sessions + messages > 0)
    console.log(`Also removed: ${removedText(removed)}. A new user with this name starts without them.`);
}

/**
 * Warns if a change affects all clients: the first rule denies everything else, and without rules everything is
 * allowed.
 */
function tellOfRules(change: AccessChange, rules: number): void {
  if (change.type === 'addRule' && rules === 1)
    console.log('This is the only rule, so everything that it does not allow is now denied to all clients.');
  if (change.type === 'removeRule' && rules === 0)
    console.log('No rules are left, so every client that can connect now has access to all topics.');
}
