/** Manages the groups of local users. The directory's accounts are in the groups that the directory gives them. */
import type { Command } from 'commander';
import { pluralText, type ServerName } from '../../base/index.ts';
import { groupKey } from '../../core/access/index.ts';
import { jsonText } from '../terminal/json-text.ts';
import { changeAccess, confirmAccessChanges, listAccess } from './active-server.ts';
import { YES_TO_EFFECTS } from '../terminal/confirm.ts';
import { ownServerCommand, type ResponseOf, type TargetOptions } from '../target-options.ts';
import { platform } from '../../io/platform/index.ts';

type Options = TargetOptions & Readonly<{ on: ServerName }>;
type Group = { readonly name: string; readonly users: string[]; rules: number };

export function addGroupCommand(program: Command): void {
  const command = program.command('group').description('manage groups of users, which rules can name');
  ownServerCommand(command, 'add <group> <users...>', 'add local users to a new or existing group')
    .option('--yes', YES_TO_EFFECTS, false)
    .action(async (group: string, names: readonly string[], options: Options) => {
      const changes = names.map((name) => ({ type: 'joinGroup', name, group }) as const);
      await confirmAccessChanges(options.on, options, changes);
      for (const change of changes)
        await changeAccess(options.on, options, change, `added ${change.name} to the group ${group}`);
    });
  ownServerCommand(command, 'remove <group> <users...>', 'remove local users from a group')
    .option('--yes', YES_TO_EFFECTS, false)
    .action(async (group: string, names: readonly string[], options: Options) => {
      const changes = names.map((name) => ({ type: 'leaveGroup', name, group }) as const);
      await confirmAccessChanges(options.on, options, changes);
      for (const change of changes)
        await changeAccess(options.on, options, change, `removed ${change.name} from the group ${group}`);
    });
  ownServerCommand(command, 'list', 'list the groups that have local users or rules')
    .option('--json', 'print JSON', false)
    .action(async (options: Options & Readonly<{ json: boolean }>) => {
      const groups = groupsIn(await listAccess(options.on, options));
      if (options.json) return console.log(jsonText({ groups }));
      if (groups.length === 0) console.log('there are no groups');
      for (const { name, users, rules } of groups)
        console.log(
          `${platform.quote(name)}  (${pluralText(rules, 'rule')})  ${users.map(platform.quote).join(' ') || 'no local users'}`,
        );
    });
}

function groupsIn({ users, rules }: ResponseOf<'GET /access'>): Group[] {
  const all = new Map<string, Group>();
  const groupOf = (name: string): Group => {
    const group = all.get(groupKey(name)) ?? { name, users: [], rules: 0 };
    all.set(groupKey(name), group);
    return group;
  };
  for (const { who, isGroup } of rules) if (isGroup) groupOf(who).rules += 1;
  for (const { name, groups = [] } of users) for (const group of groups) groupOf(group).users.push(name);
  return [...all.values()].sort((a, b) => a.name.localeCompare(b.name));
}
