/** The verdict: the state of the pair in one word, with an icon that shows both servers: the primary on top. */
import type { ComponentChildren, JSX } from 'preact';
import type { ServerName } from '../../base/index.ts';
import type { PairCondition } from '../../reports/index.ts';

/** CHECKING: the moment between a loss of contact and the new verdict. Only the web console shows it. */
type Word = PairCondition | 'CHECKING';
type Unit = 'full' | 'half' | 'cracked' | 'gone' | 'asked';

/** The colour of each verdict, and what the sign shows for the active server and for the other one. */
const STYLES: Readonly<Record<Word, readonly [tone: string, active: Unit, other: Unit]>> = {
  PROTECTED: ['well', 'full', 'full'],
  'AT RISK': ['care', 'full', 'cracked'],
  'CATCHING UP': ['care', 'full', 'half'],
  ALONE: ['care', 'full', 'gone'],
  DOWN: ['bad', 'gone', 'gone'],
  CHECKING: ['dim', 'full', 'asked'],
  'NO ANSWER': ['dim', 'asked', 'asked'],
};

const frame = <rect x="1.5" y="1.5" width="31" height="11" rx="2.5" />;
const UNITS: Readonly<Record<Unit, JSX.Element>> = {
  full: (
    <path
      fill="currentColor"
      stroke="none"
      fill-rule="evenodd"
      d="M4 0h26a4 4 0 0 1 4 4v6a4 4 0 0 1-4 4H4a4 4 0 0 1-4-4V4a4 4 0 0 1 4-4zM7.5 5a2 2 0 1 0 0 4 2 2 0 0 0 0-4z"
    />
  ),
  half: (
    <>
      {frame}
      <path fill="currentColor" stroke="none" d="M2 2h15v10H2z" />
    </>
  ),
  cracked: (
    <>
      {frame}
      <path d="M12 12l4-10M18 12l4-10" />
    </>
  ),
  gone: (
    <path d="M1.5 5V4A2.5 2.5 0 0 1 4 1.5h2M11 1.5h4.5M20 1.5h4.5M28.5 1.5H30A2.5 2.5 0 0 1 32.5 4v1M32.5 9v1a2.5 2.5 0 0 1-2.5 2.5h-2M23 12.5h-4.5M14 12.5H9.5M5.5 12.5H4A2.5 2.5 0 0 1 1.5 10V9" />
  ),
  asked: (
    <>
      {frame}
      <path stroke-linecap="round" d="M10 7h0M17 7h0M24 7h0" />
    </>
  ),
};

function PairIcon({ word, active }: Readonly<{ word: Word; active: ServerName }>): JSX.Element {
  const [, own, other] = STYLES[word];
  const [first, second] = active === 'primary' ? [own, other] : [other, own];
  return (
    <svg
      class="sign"
      viewBox="0 0 34 31"
      fill="none"
      stroke="currentColor"
      stroke-width="3"
      aria-hidden="true"
    >
      <g>{UNITS[first]}</g>
      <g transform="translate(0 17)">{UNITS[second]}</g>
    </svg>
  );
}

export type VerdictBannerProps = Readonly<{
  verdict: Readonly<{ word: Word; means: string }>;
  active: ServerName;
  /** Set if this is the last known verdict and may be out of date. */
  age?: string | undefined;
  children?: ComponentChildren;
}>;

/** `children`: the reason, the next step and the time. */
export function VerdictBanner({
  verdict: { word, means },
  active,
  age,
  children,
}: VerdictBannerProps): JSX.Element {
  return (
    <section class={`verdict ${age === undefined ? STYLES[word][0] : 'old'}`}>
      <div class="lit">
        <PairIcon word={word} active={active} />
        <div role="status">
          <h1>{word}</h1>
          <p>{means}</p>
        </div>
        {age === undefined ? null : <span class="age">{age}</span>}
      </div>
      {children === undefined ? null : <div class="then">{children}</div>}
    </section>
  );
}

/** The same on a single line. */
export function VerdictBadge({ word, active }: Readonly<{ word: Word; active: ServerName }>): JSX.Element {
  return (
    <span class={`word ${STYLES[word][0]}`}>
      <PairIcon word={word} active={active} />
      {word}
    </span>
  );
}
