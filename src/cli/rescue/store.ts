/** `lockstep store`: checks the stores for damage, and decides what the pair can't repair by itself. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { AdminError } from '../../admin/index.ts';
import { bytesText, LAST_RELEASE, otherServer, SERVERS, type ServerName } from '../../base/index.ts';
import { lossesText, lostMessages, upgradeRefusalText } from '../../core/verdict/index.ts';
import { printRefusal, readFromActive, sendToActive } from '../access/active-server.ts';
import { serversOf } from '../access/servers.ts';
import { exitCode } from '../exit-codes.ts';
import {
  eitherServerCommand,
  parseServerName,
  type ServerClient,
  type TargetOptions,
} from '../target-options.ts';
import { requireConfirmation } from '../terminal/confirm.ts';
import { jsonText } from '../terminal/json-text.ts';
import { addStoreCutCommand } from './store-cut.ts';

type Flags = TargetOptions & Readonly<{ on: ServerName; yes: boolean; json: boolean }>;
type CheckOutcome = Readonly<{ result: 'whole' | 'damaged' | 'not checked'; why: string }>;

const POLL_MS = 200;
const PROGRESS_MS = 10_000;
/** Giving up reads the damaged queues once more. */
const CALL = { timeoutMs: 600_000 };

export function addStoreCommand(program: Command): void {
  const store = program
    .command('store')
    .description('check the stores, decide about damage, and upgrade their format');
  eitherServerCommand(store, 'check', 'read both stores from their disks now, and wait for the result')
    // An argument with the name `server` would default to this machine's.
    .argument('[which]', 'check only the primary or the secondary', parseServerName)
    .option('--json', 'print the results as one JSON object', false)
    .action(check);
  eitherServerCommand(store, 'give-up', "continue without the active server's damaged messages")
    .option('--yes', "don't ask for a confirmation", false)
    .action(giveUp);
  eitherServerCommand(store, 'confirm-loss', 'end the report of damaged messages that were given up').action(
    confirmLoss,
  );
  eitherServerCommand(
    store,
    'remove-outdated',
    'remove an outdated or damaged store that leaves no space for a full synchronisation',
  )
    .argument('<server>', 'primary or secondary', parseServerName)
    .action(removeOutdated);
  addStoreCutCommand(store);
  eitherServerCommand(
    store,
    'upgrade',
    'finish an upgrade that store.keepCompatibleWith holds; the pair can then no longer go back',
  )
    .option('--yes', "don't ask for a confirmation", false)
    .action(upgrade);
}

async function namedServersOf(flags: Flags) {
  const servers = await serversOf(flags.on, flags);
  return { ...servers, named: (server: ServerName) => (server === flags.on ? servers.own : servers.peer) };
}

async function check(only: ServerName | undefined, flags: Flags): Promise<void> {
  const { named } = await namedServersOf(flags);
  const all = await Promise.all(
    (only ? [only] : SERVERS).map(
      async (server) => [server, await checkStore(server, named(server))] as const,
    ),
  );
  console.log(
    flags.json ? jsonText(Object.fromEntries(all)) : all.map((one) => outcomeText(...one)).join('\n'),
  );
  if (!flags.json && all.some(([, { result }]) => result === 'damaged'))
    console.log(
      'The pair repairs a damaged store from the other server if it can. Run lockstep to see how far it is.',
    );
  if (all.some(([, { result }]) => result !== 'whole')) process.exitCode = exitCode('refused');
}

const outcomeText = (server: ServerName, { result, why }: CheckOutcome): string =>
  `${server}: ${result}${why === '' ? '' : `: ${why}`}`;

export async function checkStore(server: ServerName, client: ServerClient): Promise<CheckOutcome> {
  try {
    const started = await client.post('/store-check', {});
    if (started.kind !== 'done') return { result: 'not checked', why: started.why };
    for (let waited = POLL_MS; ; waited += POLL_MS) {
      await sleep(POLL_MS);
      const { check: last, lastDamage } = await client.get('/store', {});
      if (lastDamage !== null && lastDamage.number >= started.number)
        return { result: 'damaged', why: lastDamage.why };
      if (last === null)
        return { result: 'not checked', why: 'the server was restarted. Repeat the command' };
      if (last.result !== null)
        return { result: last.result === 'interrupted' ? 'not checked' : last.result, why: last.why };
      if (waited % PROGRESS_MS === 0) console.error(`${server}: ${bytesText(last.bytes)} read so far`);
    }
  } catch (error) {
    if (!(error instanceof AdminError)) throw error;
    return { result: 'not checked', why: `${error.message} [${error.code}]` };
  }
}

async function giveUp(flags: Flags): Promise<void> {
  const servers = await namedServersOf(flags);
  const read = () => readFromActive(servers, (client) => client.get('/store', {}));
  let report = await read();
  if (report.damaged === null) console.error('Waiting until the whole store is checked.');
  for (; report.damaged === null; report = await read()) await sleep(POLL_MS);
  const { damaged, whyNotGiveUp, isServing } = report;
  const isAsked = isServing && whyNotGiveUp === null;
  if (isAsked)
    await requireConfirmation(
      `${damaged.length === 0 ? 'This loses no message' : `This permanently removes ${lossesText(damaged)}. If the other server is away, it may still have a copy: see "A damaged store" in docs/EMERGENCY.md`}. The other server then copies the active server's store.`,
      'giving up the damaged data',
      { flag: '--yes', isConfirmed: flags.yes },
    );
  const result = await sendToActive(servers, (client) =>
    client.post('/store-give-up', { messages: isAsked ? lostMessages(damaged) : 0 }, CALL),
  );
  if (result.kind !== 'done') return printRefusal(result);
  console.log(
    result.lost.length === 0
      ? 'Done. No message was lost.'
      : `The pair has given up ${lossesText(result.lost)}. The status shows this until you run lockstep store confirm-loss.`,
  );
}

async function upgrade(flags: Flags): Promise<void> {
  const servers = await namedServersOf(flags);
  const active = await readFromActive(servers, async (client) => {
    const [{ isServing }, status] = await Promise.all([
      client.get('/store'),
      client.get('/status', { queues: 'worst' }),
    ]);
    return { isServing, ...status };
  });
  const refuse = (server: ServerName): void =>
    printRefusal({
      kind: 'refused',
      code: 'LS_STORE_UPGRADE',
      why: upgradeRefusalText({ waitsFor: 'release', server }),
    });
  // That release would answer for its own format.
  if (active.version === LAST_RELEASE) return refuse(active.server);
  const isHeld = active.upgrade?.waitsFor === 'hold';
  if (isHeld)
    await requireConfirmation(
      `This moves both stores to the new format, which release ${LAST_RELEASE} can't open.`,
      'the new format',
      { flag: '--yes', isConfirmed: flags.yes },
    );
  const result = await sendToActive(servers, (client) =>
    client.post('/store-upgrade', { raiseFormat: isHeld }),
  );
  if (result.kind !== 'done') return printRefusal(result);
  // The last release has taken over meanwhile.
  if (!Object.hasOwn(result, 'wasCurrent')) return refuse(otherServer(active.server));
  console.log(
    `The stores ${result.wasCurrent ? 'already' : 'now'} have the format of release ${active.version}.`,
  );
}

async function confirmLoss(flags: Flags): Promise<void> {
  const result = await sendToActive(await namedServersOf(flags), (client) =>
    client.post('/store-confirm-loss', {}),
  );
  if (result.kind !== 'done') return printRefusal(result);
  console.log(
    result.lost.length === 0
      ? 'There is no loss to confirm.'
      : `The loss of ${lossesText(result.lost)} is confirmed.`,
  );
}

async function removeOutdated(server: ServerName, flags: Flags): Promise<void> {
  const { named } = await namedServersOf(flags);
  const other = otherServer(server);
  const remove = (isDryRun: boolean) => named(server).post('/store-remove-outdated', { isDryRun }, CALL);
  const allowed = await remove(true);
  if (allowed.kind !== 'done') return printRefusal(allowed);
  console.log(`Checking the store of the ${other} first, because it will be the only one.`);
  const outcome = await checkStore(other, named(other));
  if (outcome.result !== 'whole')
    return printRefusal({
      kind: 'refused',
      code: 'LS_STORE_REFUSED',
      why: `the store was not removed, because of the ${outcomeText(other, outcome)}`,
    });
  const result = await remove(false);
  if (result.kind !== 'done') return printRefusal(result);
  console.log(
    `The outdated store is removed, and the ${server} is copying that of the ${other}. Follow it with lockstep wait protected.`,
  );
}
