/** `lockstep transaction`: lists, shows and decides the XA branches that wait for their outcome. */
import type { Command } from 'commander';
import {
  bytesText,
  countText,
  countWithNoun,
  dateText,
  durationText,
  type ServerName,
} from '../../base/index.ts';
import { BEFORE_FORCE_TEXT, BRANCH_STATE_TEXTS, BRANCH_WARNINGS } from '../../core/verdict/index.ts';
import { printRefusal, readFromActive, sendToActive } from '../access/active-server.ts';
import { serversOf } from '../access/servers.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { ownServerCommand, type ResponseOf, type TargetOptions } from '../target-options.ts';
import { jsonText } from '../terminal/json-text.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import { confirm, YES } from './queue-requests.ts';

type Flags = TargetOptions & Readonly<{ on: ServerName; json?: boolean; yes?: boolean }>;
type Page = ResponseOf<'GET /transactions'>;
type Branch = Page['branches'][number];

const XID = 'its XID, or a part that no other has';

const DECISIONS = {
  commit: ['commit a prepared branch in place of its transaction manager', 'committing it', 'committed'],
  rollback: [
    'roll a prepared branch back in place of its transaction manager',
    'rolling it back',
    'rolled back',
  ],
  forget: ['forget a decided branch whose transaction manager is gone', 'forgetting it', 'forgot'],
} as const;

export function addTransactionCommand(program: Command): void {
  const group = program.command('transaction').description('list and decide prepared XA transactions');
  ownServerCommand(group, 'list', 'list the branches that wait for their outcome, the oldest first')
    .argument('[text]', 'only those whose XID or client ID contains this')
    .option('--json', 'print JSON', false)
    .action(async (search: string | undefined, flags: Flags) => {
      const page = await fetchBranches(flags, search ?? '');
      console.log(flags.json === true ? jsonText(page) : branchLines(page).join('\n'));
    });
  ownServerCommand(group, 'show', 'show a branch with its queues and messages')
    .argument('<xid>', XID)
    .option('--json', 'print JSON', false)
    .action(async (typed: string, flags: Flags) => {
      const { branch, pairTime } = await findBranch(flags, typed);
      console.log(flags.json === true ? jsonText(branch) : detailLines(branch, pairTime).join('\n'));
    });
  for (const type of ['commit', 'rollback', 'forget'] as const)
    ownServerCommand(group, type, DECISIONS[type][0])
      .argument('<xid>', XID)
      .requiredOption('--why <reason>', 'the reason, for the event log')
      .option(...YES)
      .action((typed: string, flags: Flags & Readonly<{ why: string }>) => decide(type, typed, flags));
}

const fetchBranches = async (flags: Flags, search: string): Promise<Page> =>
  readFromActive(await serversOf(flags.on, flags), (client) => client.get('/transactions', { search }));

async function findBranch(
  flags: Flags,
  typed: string,
): Promise<Readonly<{ branch: Branch; pairTime: number }>> {
  const { branches, matches, pairTime } = await fetchBranches(flags, typed.trim());
  const branch = matches === 1 ? branches[0] : branches.find(({ xid }) => xid === typed.trim().toLowerCase());
  if (branch === undefined || typed.trim() === '')
    throw new CliError(
      'LS_CLI_BRANCH',
      cliErrors.LS_CLI_BRANCH(quoteClientId(typed), matches),
      exitCode('refused'),
    );
  return { branch, pairTime };
}

async function decide(
  type: keyof typeof DECISIONS,
  typed: string,
  flags: Flags & Readonly<{ why: string }>,
): Promise<void> {
  const { branch, pairTime } = await findBranch(flags, typed);
  const [, doing, done] = DECISIONS[type];
  await confirm(flags, [...detailLines(branch, pairTime), '', BRANCH_WARNINGS[type]].join('\n'), doing);
  const report = await sendToActive(await serversOf(flags.on, flags), (client) =>
    client.post('/transactions', { type, xid: branch.xid, why: flags.why }),
  );
  if (report.kind === 'done') console.log(`${done} ${branch.xid}`);
  else printRefusal(report);
}

export function branchLines({ branches, matches, pairTime }: Page): string[] {
  if (matches === 0) return ['no XA branch waits for its outcome'];
  const lines = branches.flatMap((branch) => {
    const { xid, state, preparedAt, clientId, sends, receives, isFromBeforeForce } = branch;
    const parts = [
      `${durationText(Math.max(0, pairTime - preparedAt))} old`,
      `client ${quoteClientId(clientId)}`,
      ...receives
        .slice(0, 3)
        .map(({ queue, messages }) => `${countText(messages)} from ${quoteClientId(queue)}`),
      ...sends.slice(0, 3).map(({ name, messages }) => `${countText(messages)} to ${quoteClientId(name)}`),
      ...(isFromBeforeForce ? ['from before force-active'] : []),
    ];
    return [xid, `  ${BRANCH_STATE_TEXTS[state]}, ${parts.join(', ')}`];
  });
  const more = matches - branches.length;
  return more === 0
    ? lines
    : [...lines, `and ${countText(more)} more. To find one, add a part of its XID or client ID`];
}

function detailLines(branch: Branch, now: number): string[] {
  const { xid, xidText, state, preparedAt, user, clientId, sends, receives } = branch;
  return [
    `XID       ${xid}`,
    ...(xidText === null ? [] : [`as text   ${quoteClientId(xidText)}`]),
    `state     ${BRANCH_STATE_TEXTS[state]}`,
    `prepared  ${dateText(preparedAt)}, ${durationText(Math.max(0, now - preparedAt))} ago`,
    `client    ${quoteClientId(clientId)}${user === null ? '' : `, user ${quoteClientId(user)}`}`,
    ...receives.map(
      ({ queue, messages, numbers }) =>
        `receives  ${countWithNoun(messages, 'message')} from ${quoteClientId(queue)}: ${numbers.join(', ')}${messages > numbers.length ? ', …' : ''}`,
    ),
    ...sends.map(
      ({ kind, name, messages, bytes }) =>
        `sends     ${countWithNoun(messages, 'message')} (${bytesText(bytes)}) to the ${kind} ${quoteClientId(name)}`,
    ),
    ...(branch.isFromBeforeForce ? [BEFORE_FORCE_TEXT] : []),
  ];
}
