/** Whether messages are moving, and the open problems, for the Now page. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { countWithNoun } from '../base/index.ts';
import type { Info, OpenProblems, Problem } from '../reports/index.ts';
import { PROBLEM_HELP } from './problem-help.ts';
import { Button, Card, NameText, StateLabel } from './components/index.ts';
import { localDateText } from './format.ts';
import { withInstanceHint } from './instance-hint.ts';
import { itemAddress } from './item-link.tsx';
import type { PageName } from './menu.ts';
import { isStale } from './state.ts';

/** More rows would push the servers far down the page. */
const SHOWN_MAX = 6;

const ARROWS = 'M4 5l10 10.5L4 26M19 5l10 10.5L19 26';
const BLOCKED = 'M4 5l10 10.5L4 26M27 3v25';
const SIGNS = {
  MOVING: ['well', ARROWS],
  STUCK: ['care', BLOCKED],
  STOPPED: ['bad', BLOCKED],
  UNKNOWN: ['dim', 'M5 16h0M17 16h0M29 16h0'],
} as const;

export function FlowBanner({ flow: { word, means } }: Pick<OpenProblems, 'flow'>): JSX.Element {
  const [tone, sign] = SIGNS[word];
  return (
    <section class={`flow ${isStale.value ? 'old' : tone}`} aria-label="Are messages moving?">
      <div class="lit">
        <svg
          class="sign"
          viewBox="0 0 34 31"
          fill="none"
          stroke="currentColor"
          stroke-width="5"
          stroke-linecap="round"
          stroke-linejoin="round"
          aria-hidden="true"
        >
          <path d={sign} />
        </svg>
        <div aria-live="polite">
          <h2>{word}</h2>
          <p>{means}</p>
        </div>
      </div>
    </section>
  );
}

/** The page that has the next step. Salvage works only on a server's machine. */
const PAGES: Readonly<Record<Problem['area'], readonly [PageName, label: string] | null>> = {
  alert: ['alerts', 'Open alerts'],
  pair: ['alerts', 'Open doctor'],
  store: null,
  queue: ['queues', 'Open queue'],
  forward: ['forwards', 'Open forward'],
  service: ['services', 'Open services'],
  address: ['services', 'Open addresses'],
  repository: ['services', 'Open repositories'],
  directory: ['alerts', 'Open doctor'],
  certificate: null,
  archive: null,
  profile: ['settings', 'Open settings'],
};

function Action({ problem: { area, name, subject } }: Readonly<{ problem: Problem }>): JSX.Element | null {
  const [page, label] =
    (area === 'queue' && name === '' ? (['history', 'Open history'] as const) : PAGES[area]) ?? [];
  if (page === undefined) return null;
  return (
    <a
      class="button"
      href={page === 'queues' || page === 'forwards' ? itemAddress(page, name) : `#${page}`}
      aria-label={`${label}: ${subject}`}
      onClick={() => scrollTo(0, 0)}
    >
      {label}
    </a>
  );
}

export function ReadMore({ causes: [main = ''] }: Pick<Problem, 'causes'>): JSX.Element {
  const help = PROBLEM_HELP[main.split(':')[0] ?? ''] ?? 'operate/status#open-problems';
  return <a href={`#manual/${help.replace('#', '~')}`}>Read more</a>;
}

const Explanation = ({ entry: { text, todo, causes } }: Readonly<{ entry: Info }>): JSX.Element => (
  <div>
    <p>{text}</p>
    <p class="soft">
      {withInstanceHint(todo)} <ReadMore causes={causes} />
    </p>
  </div>
);

/** Null if there is nothing. */
export function InfoCard({ info }: Pick<OpenProblems, 'info'>): JSX.Element | null {
  if (info === undefined) return null;
  return (
    <Card title="For your information" isStale={isStale.value}>
      <ul class="problems">
        {info.map((entry) => (
          <li key={entry.subject}>
            <b>{entry.subject}</b>
            <Explanation entry={entry} />
          </li>
        ))}
      </ul>
    </Card>
  );
}

/** Null if there are none. */
export function ProblemsCard({ problems, more }: Omit<OpenProblems, 'flow'>): JSX.Element | null {
  const showsAll = useSignal(false);
  if (problems.length === 0) return null;
  const shown = showsAll.value ? problems : problems.slice(0, SHOWN_MAX);
  return (
    <Card title={countWithNoun(problems.length + more, 'open problem')} isStale={isStale.value}>
      <ul class="problems">
        {shown.map((problem) => (
          <li key={problem.subject} class={problem.severity === 'critical' ? 'bad' : 'care'}>
            <div>
              <b>
                <NameText name={problem.subject} />
              </b>
              <StateLabel shape="wrong">
                {problem.severity} since {localDateText(problem.since)}
              </StateLabel>
            </div>
            <Explanation entry={problem} />
            <Action problem={problem} />
          </li>
        ))}
      </ul>
      {shown.length < problems.length ? (
        <Button press={() => (showsAll.value = true)}>Show {problems.length - shown.length} more</Button>
      ) : more > 0 ? (
        <a href="#queues">{countWithNoun(more, 'more queue')}</a>
      ) : null}
    </Card>
  );
}
