/** A timeline of the last day, with a lane for each server. The chart of a new pair covers less. */
import type { JSX } from 'preact';
import type { ResponseTo } from '../responses.ts';
import { eventTimeText, hourMinuteText, shortSpanText } from '../format.ts';

type Segment = ResponseTo<'GET /history'>['parts'][number];
type Tone = 'well' | 'care' | 'bad' | 'gone';

const [MINUTE, HOUR] = [60_000, 3_600_000] as const;
/** The shortest period that covers all parts is shown. `step`: between two times below the chart. */
const PERIODS = [
  { title: 'Last ten minutes', ms: 10 * MINUTE, step: 2 * MINUTE },
  { title: 'Last hour', ms: HOUR, step: 15 * MINUTE },
  { title: 'Last six hours', ms: 6 * HOUR, step: HOUR },
  { title: 'Last 24 hours', ms: 24 * HOUR, step: 6 * HOUR },
] as const;
type Period = (typeof PERIODS)[number];
type Chart = Readonly<{ to: number; parts: readonly Segment[] }>;

export const periodOf = ({ to, parts: [first] }: Chart): Period =>
  PERIODS.find(({ ms }) => first === undefined || to - first.from <= ms) ?? PERIODS[3];
/** Percentage of the width. Anything shorter would be invisible. */
const SHORT = 0.4;

/** What each verdict means for the active server and for the other one. Without an active server, both failed. */
const TONES: Readonly<Record<Segment['word'], readonly [active: Tone, other: Tone]>> = {
  PROTECTED: ['well', 'well'],
  'AT RISK': ['care', 'care'],
  'CATCHING UP': ['care', 'gone'],
  ALONE: ['care', 'gone'],
  DOWN: ['bad', 'bad'],
  'NO ANSWER': ['gone', 'gone'],
};
const tonesOf = ({ word, active }: Segment): readonly Tone[] =>
  active === 'secondary' ? [...TONES[word]].reverse() : TONES[word];

const segmentText = ({ word, from, to }: Segment): string =>
  `${word} from ${eventTimeText(from)}, for ${shortSpanText(to - from)}`;

export function TimelineChart({ to, parts }: Chart): JSX.Element {
  const period = periodOf({ to, parts });
  const at = (time: number): number => 100 + ((time - to) / period.ms) * 100;
  const isShort = (segment: Segment): boolean => at(segment.to) - at(segment.from) < SHORT;
  return (
    <div class="day">
      <span>primary</span>
      <span>secondary</span>
      <svg
        height="62"
        role="img"
        aria-label="How the pair was protected. The list of events has the details."
      >
        <Hatch />
        <rect class="lane" width="100%" y="12" height="14" />
        <rect class="lane" width="100%" y="28" height="14" />
        {parts
          .filter((segment) => !isShort(segment))
          .map((segment) =>
            tonesOf(segment).map((tone, lane) =>
              tone === 'gone' ? null : (
                <rect
                  key={`${segment.from} ${lane}`}
                  {...(tone === 'care' ? { fill: 'url(#hatch)' } : { class: tone })}
                  x={`${at(segment.from)}%`}
                  width={`${at(segment.to) - at(segment.from)}%`}
                  y={12 + lane * 16}
                  height="14"
                >
                  <title>{segmentText(segment)}</title>
                </rect>
              ),
            ),
          )}
        {parts
          .filter((segment) => isShort(segment) && segment.word !== 'PROTECTED')
          .map((segment) => (
            <svg key={segment.from} x={`${at(segment.from)}%`} overflow="visible">
              <title>{segmentText(segment)}</title>
              <path class="pin" d="M0 9l-5-8h10z" />
              {tonesOf(segment).map((tone, lane) =>
                tone === 'gone' ? null : (
                  <rect key={lane} class={`cut ${tone}`} x="-2" y={12 + lane * 16} width="4" height="14" />
                ),
              )}
            </svg>
          ))}
        {timesIn(period, to).map((time) => (
          <text key={time} class={at(time) > 80 ? 'late' : ''} text-anchor="middle" x={`${at(time)}%`} y="59">
            {hourMinuteText(time)}
          </text>
        ))}
        <text text-anchor="end" x="100%" y="59">
          now
        </text>
      </svg>
    </div>
  );
}

/** Round times, except at the ends. */
function timesIn({ ms, step }: Period, to: number): number[] {
  const midnight = new Date(to).setHours(0, 0, 0, 0);
  const last = midnight + Math.floor((to - midnight) / step) * step;
  return Array.from({ length: Math.floor(ms / step) + 1 }, (_, n) => last - n * step).filter(
    (time) => to - time > ms / 10 && to - time < ms * 0.97,
  );
}

const Hatch = (): JSX.Element => (
  <defs>
    <pattern id="hatch" width="8" height="8" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
      <rect class="care" width="8" height="8" />
      <line class="hatch" x1="0" y1="0" x2="0" y2="8" />
    </pattern>
  </defs>
);

export const TimelineLegend = (): JSX.Element => (
  <div class="key">
    <Sample text="either server may fail">
      <rect class="well" width="22" height="14" />
    </Sample>
    <Sample text="only this server is active, or could be">
      <rect fill="url(#hatch)" width="22" height="14" />
    </Sample>
    <Sample text="no server was active">
      <rect class="bad" width="22" height="14" />
    </Sample>
    <Sample text="not ready, or not known">
      <rect class="lane" width="22" height="14" />
    </Sample>
    <Sample text="too short to show: see the list">
      <path class="pin" d="M11 12l-5-8h10z" />
    </Sample>
  </div>
);

const Sample = ({ text, children }: Readonly<{ text: string; children: JSX.Element }>): JSX.Element => (
  <span>
    <svg width="22" height="14" aria-hidden="true">
      {children}
    </svg>
    {text}
  </span>
);
