/** Sets the store of a stopped server aside, so that it starts afresh. Source: PROTOCOL.md §2 Clear. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { isServing } from '../../admin/index.ts';
import { otherServer, type ServerName } from '../../base/index.ts';
import { isLocked } from '../../io/platform/index.ts';
import type { Profile, ProfileRequest } from '../../profile/index.ts';
import { refuseCopy } from '../copied-profile.ts';
import { dropPrivileges } from '../drop-privileges.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { missingResource, serverStart } from '../late-start/index.ts';
import { statusOf } from '../remaining-server.ts';
import { checkStore } from '../rescue/store.ts';
import { clientsOf, profileOf, requestFor, serverCommand, type TargetOptions } from '../target-options.ts';
import { requirePhrase } from '../terminal/confirm.ts';
import { wrapLines } from '../terminal/wrap.ts';

const DOUBTS = {
  away: 'is not active',
  damaged: 'has a damaged store',
  'not checked': 'could not check its store',
} as const;

const say = (text: string): void => console.log(wrapLines(text).join('\n'));

export function addClearCommand(program: Command): void {
  serverCommand(program, 'clear', "set a stopped server's store aside; clear both to start afresh")
    .option('--confirm <words>', 'confirmation that a person would type, for scripts')
    .action(async (server: ServerName, options: TargetOptions & Readonly<{ confirm?: string }>) => {
      const request = requestFor(server, options, 'look');
      const profile = refuseCopy(await profileOf(server, options, 'look'), 'clear');
      const { path } = profile.store;
      const why = await whyNotNow(profile, request);
      if (why !== null) throw new CliError('LS_CLI_CLEAR', cliErrors.LS_CLI_CLEAR(why), exitCode('refused'));
      const other = otherServer(server);
      const peer = await statusOf(clientsOf(profile).peer);
      const isCopied = peer?.server === other && isServing(peer);
      say(
        `This clears the store of the ${server} in ${path}: all messages, queues and sessions. Users, rules and operators go too.`,
      );
      if (isCopied) say(`Checking the store of the ${other}, which will be the only one.`);
      const found = isCopied ? (await checkStore(other, clientsOf(profile).peer)).result : 'away';
      if (found !== 'whole') {
        say(
          `The ${other} ${DOUBTS[found]}, so it may be missing some of that. If you clear it too, both start as an empty pair.`,
        );
        await requirePhrase(`clear ${server}`, `Type "clear ${server}" to continue: `, options.confirm);
      }
      const { clearServer } = await import('../../server/index.ts');
      // Root would leave files that the server can't read.
      dropPrivileges(existsSync(path) ? path : request.home, null);
      const isKept = await clearServer(profile, request.file);
      say(`The ${server} is cleared.${isKept ? ' Its store is set aside: lockstep salvage list' : ''}`);
      say(
        isCopied
          ? `Start it. It then copies everything from the ${other}, which is active.`
          : `Start both servers. If both were cleared, the primary becomes active. Otherwise the ${server} copies from the ${other}, if that has all messages.`,
      );
    });
}

async function whyNotNow(profile: Profile, request: ProfileRequest): Promise<string | null> {
  const { server, store } = profile;
  if (isLocked(join(store.path, 'server.lock')) || (await statusOf(clientsOf(profile).own)) !== null)
    return `the ${server} is running. Stop it first: lockstep stop ${server}`;
  const missing = await missingResource(serverStart(request));
  return missing && `${missing.why}. ${missing.todo}`;
}
