/** Ends the retirement of both servers without the archive, or their wait for it. Source: PROTOCOL.md §2 Retire. */
import type { Command } from 'commander';
import { otherServer, type ServerName } from '../../base/index.ts';
import { retiredText } from '../../core/verdict/index.ts';
import { nullIfUnavailable, printRefusal } from '../access/active-server.ts';
import { serversOf } from '../access/servers.ts';
import { exitCode } from '../exit-codes.ts';
import { eitherServerCommand, type TargetOptions } from '../target-options.ts';
import { confirmSecondSiteIsOff } from '../terminal/confirm.ts';

type UnretireOptions = TargetOptions & Readonly<{ on: ServerName; why: string; confirm?: string }>;

export function addUnretireCommand(program: Command): void {
  eitherServerCommand(program, 'unretire', 'let retired servers serve again, without their archive')
    .option('--why <text>', 'reason to log', 'requested by an operator')
    .option('--confirm <words>', 'confirmation that a person would type, for scripts')
    .action(unretire);
}

async function unretire({ why, confirm, ...options }: UnretireOptions): Promise<void> {
  const { own, peer, server } = await serversOf(options.on, options);
  const [mine, other] = await Promise.all([own.status(), peer.status()]);
  const servers = [
    { name: server, client: own, status: mine },
    { name: otherServer(server), client: peer, status: other },
  ];
  const held = servers.filter(({ status }) => (status?.retired ?? status?.awaitedArchives) !== undefined);
  for (const { name, status } of servers)
    if (status?.retired) console.log(`The ${name}: ${retiredText(status.retired)}.`);
    else if (status?.awaitedArchives) console.log(`The ${name} waits for its archive.`);
    else if (status !== null) console.log(`The ${name} is not retired.`);
  if (held.length > 0) await confirmSecondSiteIsOff(confirm);
  for (const entry of servers) {
    const { name, client, status } = entry;
    if (status !== null && !held.includes(entry)) continue;
    const result = status && (await nullIfUnavailable(() => client.post('/unretire', { why })));
    if (result?.kind === 'done') console.log(`The ${name} may take a role again.`);
    else if (result !== null) printRefusal(result);
    else {
      console.error(`The ${name} is not responding. Start it, and repeat this command if it is retired.`);
      process.exitCode = exitCode('silent');
    }
  }
}
