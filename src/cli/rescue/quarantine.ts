/** `lockstep quarantine`: shows and ends the quarantine of a restored pair. */
import type { Command } from 'commander';
import { asSentence, type ServerName } from '../../base/index.ts';
import { quarantineText } from '../../core/verdict/index.ts';
import { printRefusal, readFromActive, sendToActive } from '../access/active-server.ts';
import { serversOf, type ReachedPair } from '../access/servers.ts';
import { ownServerCommand, type ResponseOf, type TargetOptions } from '../target-options.ts';
import { readAnswer, requireConfirmation } from '../terminal/confirm.ts';
import { jsonText } from '../terminal/json-text.ts';

type Flags = TargetOptions &
  Readonly<{ on: ServerName; json?: boolean; yes?: boolean; clientsOnly?: boolean }>;
type Report = ResponseOf<'GET /quarantine'>;

/** It reads the times of all queued messages. */
const REPORT_MS_MAX = 300_000;

export function addQuarantineCommand(program: Command): void {
  const group = program.command('quarantine').description('show or end the quarantine of a restored pair');
  ownServerCommand(group, 'show', 'show what would happen if the quarantine ended now')
    .option('--json', 'print JSON', false)
    .action(async (flags: Flags) => {
      const report = await fetchReport(await serversOf(flags.on, flags));
      console.log(flags.json === true ? jsonText(report) : screen(report, false));
    });
  ownServerCommand(group, 'end', 'let the pair serve, after a list of what is overdue')
    .option(
      '--clients-only',
      'for a rehearsal: start no forwards, services, triggers or floating addresses',
      false,
    )
    .option('--yes', 'do it without asking', false)
    .action(async ({ clientsOnly = false, yes = false, ...flags }: Flags) => {
      const servers = await serversOf(flags.on, flags);
      const report = await fetchReport(servers);
      if (report.quarantine === null) return console.log(screen(report, clientsOnly));
      await requireConfirmation(screen(report, clientsOnly), 'ending the quarantine', {
        flag: '--yes',
        isConfirmed: yes,
      });
      await end(servers, clientsOnly);
    });
}

/** For `force-active`. `isWanted`: end it without asking. */
export async function offerQuarantineEnd(servers: ReachedPair, isWanted: boolean): Promise<void> {
  const report = await fetchReport(servers);
  if (report.quarantine === null) return;
  console.log(`\n${screen(report, false)}`);
  if (
    isWanted ||
    (await readAnswer('End the quarantine now? Type yes, unless this is a rehearsal: ')) === 'yes'
  )
    await end(servers, false);
  else console.log('To end it, run lockstep quarantine end. For a rehearsal, add --clients-only.');
}

const fetchReport = (servers: ReachedPair): Promise<Report> =>
  readFromActive(servers, (client) => client.get('/quarantine', {}, { timeoutMs: REPORT_MS_MAX }));

async function end(servers: ReachedPair, clientsOnly: boolean): Promise<void> {
  const result = await sendToActive(servers, (client) => client.post('/quarantine-end', { clientsOnly }));
  if (result.kind !== 'done') return printRefusal(result);
  console.log(
    result.quarantine === null
      ? 'The quarantine has ended. The pair serves.'
      : 'The pair accepts clients. Forwards, services, triggers and floating addresses stay off.',
  );
}

function screen({ quarantine, overdue, starts, missing }: Report, clientsOnly: boolean): string {
  if (quarantine === null) return 'The pair is not in quarantine.';
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  ${line}`)];
  const { why } = quarantineText(quarantine);
  return [
    asSentence(why),
    ...(overdue.length === 0 ? ['', 'Nothing is overdue.'] : section('Overdue:', overdue)),
    ...section('Missing in the profile:', missing),
    ...section(clientsOnly ? 'These stay off:' : 'These start when it ends:', starts),
    '',
  ].join('\n');
}
