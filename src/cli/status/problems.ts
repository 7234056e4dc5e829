/** `lockstep problems`: lists the open problems. Source: docs/operate/status.md. */
import { Option, type Command } from 'commander';
import { minuteText, type ServerName } from '../../base/index.ts';
import { openProblems, pairVerdict, helpFor } from '../../core/verdict/index.ts';
import { exitCode } from '../exit-codes.ts';
import { ownServerCommand, type TargetOptions } from '../target-options.ts';
import { jsonText } from '../terminal/json-text.ts';
import { WIDTH, wrapLines } from '../terminal/wrap.ts';
import type { Info } from '../../reports/index.ts';
import { ASK_BOTH, nagiosProblems } from './nagios-line.ts';
import { exitSoon, readPairStatus, runNagiosCheck } from './status.ts';

type Options = TargetOptions & Readonly<{ on: ServerName; json: boolean; nagios?: true }>;

export function addProblemsCommand(program: Command): void {
  ownServerCommand(program, 'problems', 'list the open problems, each with its next step')
    .option('--json', 'print JSON', false)
    .addOption(
      new Option(
        '--nagios',
        'print a result for Nagios and similar programs, and use their exit codes',
      ).conflicts('json'),
    )
    .action(async (options: Options) =>
      exitSoon(await (options.nagios ? runNagiosCheck(options.on, options, nagiosProblems) : list(options))),
    );
}

async function list(options: Options): Promise<number> {
  const pair = await readPairStatus(options.on, options);
  const verdict = pairVerdict(pair);
  const open = openProblems({ ...pair, verdict }, Date.now());
  const { flow, problems, info = [] } = open;
  const isUnknown = flow.word === 'UNKNOWN' && problems.length === 0;
  const lines = [
    ...wrapLines(`Pair: ${verdict.word}. ${verdict.means}`),
    ...wrapLines(`Messages: ${flow.word}. ${flow.means}`),
    ...(problems.length === 0
      ? [isUnknown ? ASK_BOTH : 'No open problems.']
      : problems.flatMap((one) => entryLines(one, `${one.severity}, since ${minuteText(one.since)}`))),
    ...info.flatMap((one) => entryLines(one, 'info')),
  ];
  console.log(options.json ? jsonText(open) : lines.join('\n'));
  if (verdict.word === 'NO ANSWER' || isUnknown) return exitCode('silent');
  return exitCode(
    problems.length === 0 ? 'done' : problems[0]?.severity === 'critical' ? 'unfit' : 'thoughtful',
  );
}

const entryLines = ({ subject, text, todo, command, causes }: Info, level: string): string[] => [
  '',
  `${subject}  (${level})`,
  ...[
    ...wrapLines(text, WIDTH - 2),
    ...wrapLines(`Next: ${todo}`, WIDTH - 2),
    ...(command === '' ? [] : [`  ${command}`]),
    `More: lockstep help ${helpFor(causes)}`,
  ].map((line) => `  ${line}`),
];
