/**
 * `lockstep store cut`: continues from the entry before the one that the servers can't apply. Shows what that undoes
 * first. Source: PROTOCOL.md §2 Cut.
 */
import type { Command } from 'commander';
import { otherServer, required, type ServerName } from '../../base/index.ts';
import { printRefusal } from '../access/active-server.ts';
import { seenFrom, serversOf } from '../access/servers.ts';
import { pairStatus } from '../status/status.ts';
import { eitherServerCommand, type TargetOptions } from '../target-options.ts';
import { requireConfirmation } from '../terminal/confirm.ts';
import { confirmPeerIsOff } from './force-active.ts';

type Flags = TargetOptions & Readonly<{ on: ServerName; why: string; yes: boolean; confirm?: string }>;

/** The server reads the end of its journal, and then copies its whole store. */
const CALL = { timeoutMs: 86_400_000 };

export function addStoreCutCommand(store: Command): void {
  eitherServerCommand(
    store,
    'cut',
    'continue without an entry that a bug keeps both servers from applying, and all later ones (last resort)',
  )
    .requiredOption('--why <text>', 'reason to keep in the record')
    .option('--yes', "don't ask for a confirmation if both servers are connected", false)
    .option('--confirm <words>', 'confirmation that the other server is off, for scripts')
    .action(cut);
}

async function cut(flags: Flags): Promise<void> {
  const given = await serversOf(flags.on, flags);
  const pair = await pairStatus(flags.on, given.own, given.peer);
  const halted = [flags.on, otherServer(flags.on)].filter((name) => pair[name]?.failedEntry !== undefined);
  const plans = await Promise.all(
    (halted.length === 0 ? [flags.on] : halted).map(async (name) => {
      const servers = seenFrom(name, given);
      return { servers, plan: await servers.own.get('/store-cut', {}, CALL) };
    }),
  );
  const { servers, plan } = plans.find((one) => one.plan.kind === 'done') ?? required(plans[0], 'a plan');
  if (plan.kind !== 'done') return printRefusal(plan);
  const { server } = servers;
  console.log(`On the ${server}, ${plan.why}.\n`);
  console.log(
    `The pair would continue from entry ${plan.entry - 1}. Clients may have got answers for later entries.\n`,
  );
  console.log(`${plan.undone.join('\n') || 'These contain nothing from clients.'}\n`);
  if (plan.isPeerConnected)
    await requireConfirmation("This can't be undone. Both stores are set aside.", 'cutting the journal', {
      flag: '--yes',
      isConfirmed: flags.yes,
    });
  else await confirmPeerIsOff(servers, pair, flags);
  console.log(`Copying the store of the ${server}, which takes about as long as a full synchronisation.`);
  const result = await servers.own.post(
    '/store-cut',
    { entry: plan.entry, why: flags.why, isPeerOff: !plan.isPeerConnected },
    CALL,
  );
  if (result.kind === 'done')
    return console.log(
      `${result.nowServing} is now active (forced, epoch ${result.epoch})\nTo get the messages back, run lockstep salvage list on its machine.`,
    );
  printRefusal(result);
  if (result.code === 'LS_FORCE_FAILED')
    console.error(
      `The journal is cut. If the ${server} keeps waiting, finish with lockstep force-active ${server}.`,
    );
}
