/** Manages access rules. Their order does not matter: if a rule denies something, no other rule allows it. */
import { Argument, Option, type Command } from 'commander';
import { type ServerName } from '../../base/index.ts';
import { appliesTo, DIRECTORY_PREFIX, groupKey, ruleArguments } from '../../core/access/index.ts';
import { jsonText } from '../terminal/json-text.ts';
import { changeAccess, confirmAccessChanges, listAccess, nullIfUnavailable } from './active-server.ts';
import { YES_TO_EFFECTS } from '../terminal/confirm.ts';
import { serverCommand, type TargetOptions, type ResponseOf } from '../target-options.ts';
import { platform } from '../../io/platform/index.ts';
import { serversOf } from './servers.ts';

type Rule = ResponseOf<'GET /access'>['rules'][number];
type RuleOptions = TargetOptions & Readonly<{ clientId?: string; group?: true; open?: true }>;

export function addRuleCommand(program: Command): void {
  const rule = program
    .command('rule')
    .description('manage access rules, which control who can use which topics and queues');
  withRuleArguments(
    serverCommand(rule, 'add', 'add a rule; once there is one, everything that no rule allows is denied'),
    'addRule',
  );
  withRuleArguments(
    serverCommand(rule, 'remove', 'remove a rule; write it as shown by `rule list`').option(
      '--open',
      'if it is the last rule, leave the pair without rules, which allows everything',
    ),
    'removeRule',
  );
  serverCommand(rule, 'list', 'list the rules in the format of `rule add` and `rule remove`')
    .option('--json', 'print JSON', false)
    .option('--for <user>', 'only the rules that apply to this local user, including those of its groups')
    .action(listRules);
}

async function listRules(
  server: ServerName,
  options: TargetOptions & Readonly<{ for?: string; json: boolean }>,
): Promise<void> {
  const user = options.for;
  const { users, rules, warnings } = await listAccess(server, options);
  const found = users.find(({ name }) => name === user);
  if (user !== undefined && found === undefined)
    console.error(
      `There is no local user ${user}. For an account of the directory, use \`lockstep directory test\`.`,
    );
  const groups = new Set(found?.groups?.map(groupKey));
  const applies = (rule: Rule): boolean => user === undefined || appliesTo(rule, user, groups);
  if (options.json)
    return console.log(
      jsonText({ rules: rules.filter(applies), warnings: warnings.filter(({ rule }) => applies(rule)) }),
    );
  if (rules.length === 0)
    console.log(
      'there are no rules, so every client that can connect has access to all topics, unless access.withoutRules is deny',
    );
  for (const line of rules.filter(applies).map(ruleLine).sort()) console.log(line);
  for (const one of warnings) if (applies(one.rule)) printRuleWarning(one.rule, one.text);
}

function withRuleArguments(command: Command, type: 'addRule' | 'removeRule'): void {
  command
    .addArgument(new Argument('<effect>', 'effect of the rule').choices(['allow', 'deny']))
    .argument('<who>', "name of a user, or '*' for all clients, including anonymous ones")
    .addArgument(
      new Argument('<action>', 'action that the rule applies to').choices(['publish', 'subscribe', 'both']),
    )
    .argument(
      '<filter>',
      "topic filter, '$queue/NAME', or a family of queues with their dead letters, such as 'queues#HR.*'; 'activemq-queues#HR.>' has ActiveMQ's wildcards; 'exchanges#HR.*' is a family of exchanges; %u stands for the user name, %c for the client ID",
    )
    .option('--yes', YES_TO_EFFECTS, false)
    .option('--group', '<who> is a group of local users or of the directory: its name, or its whole DN')
    .addOption(
      new Option(
        '--client-id <pattern>',
        'apply the rule only to client IDs of this form; * stands for any characters',
      ),
    )
    .action(
      async (
        server: ServerName,
        effect: Rule['effect'],
        who: string,
        action: Rule['action'],
        filter: string,
        options: RuleOptions,
      ) => {
        const rule: Rule = {
          effect,
          who,
          action,
          filter,
          clientId: options.clientId ?? null,
          isGroup: options.group,
        };
        const done = type === 'addRule' ? 'added' : 'removed';
        const text = `${done} rule ${ruleLine(rule)}`;
        await confirmAccessChanges(server, options, [{ type, rule }]);
        const isDone = await changeAccess(server, options, { type, rule }, text);
        if (!isDone || type !== 'addRule' || who === '*') return;
        await (rule.isGroup ? warnOfEmptyGroup : warnOfUnknownUser)(server, options, who);
      },
    );
}

/** Warns if a rule's user does not exist, because its name may be misspelt. */
async function warnOfUnknownUser(server: ServerName, options: TargetOptions, who: string): Promise<void> {
  const { own, profile } = await serversOf(server, options);
  const hasDirectory =
    profile === null ? (await own.status())?.ldap !== undefined : profile.ldap.servers.length > 0;
  if (hasDirectory && who.startsWith(DIRECTORY_PREFIX)) return;
  // The rule was added, even if no server is responding now.
  const found = await nullIfUnavailable(() => listAccess(server, options));
  if (found === null || found.users.some(({ name }) => name === who)) return;
  console.log(
    `There is no user ${who}. The rule applies to clients with a certificate for that name, or to a user that you add later. \`lockstep user list\` shows all users.`,
  );
  if (hasDirectory)
    console.log(
      `It does not apply to the directory. There, write ${platform.quote(DIRECTORY_PREFIX + who)} for an account, or add --group for a group.`,
    );
}

async function warnOfEmptyGroup(server: ServerName, options: TargetOptions, group: string): Promise<void> {
  const found = await nullIfUnavailable(() => listAccess(server, options));
  const key = groupKey(group);
  if (found === null || found.users.some(({ groups = [] }) => groups.map(groupKey).includes(key))) return;
  console.log(
    'This group has no local users; `lockstep group add` adds them. If it is a group of the directory, `lockstep doctor` checks that it exists.',
  );
}

export const printRuleWarning = (rule: Rule, text: string): void =>
  console.error(`Warning for the rule ${ruleLine(rule)}: ${text}. [LS_ACCESS_LITERAL]`);

export const ruleLine = (rule: Rule): string => platform.quoteArguments(ruleArguments(rule));
