/** A chart of values over time, with a scale. The pointer, a finger or the arrow keys show the values at one time. */
import { useSignal, type Signal } from '@preact/signals';
import type { JSX } from 'preact';
import { rateText } from '../../core/verdict/index.ts';
import { localDateText, sizeText, timeText } from '../format.ts';

/** The width and height of a chart in its own units. */
const SIZE = 1_000;

/**
 * `end`: the end of the last interval. `at`: the start of a point's interval. `offsetMs`: what this browser's clock is
 * ahead of those times.
 */
export type Timeline<Key extends string> = Readonly<{
  points: readonly Readonly<Record<Key | 'at', number>>[];
  everyMs: number;
  spanMs: number;
  end: number;
  offsetMs: number;
}>;

/** The lines differ in more than their colours. */
const STYLES = ['first', 'second', 'third'] as const;

type ChartProps<Key extends string> = Readonly<{
  title: string;
  /** With their names. */
  lines: readonly (readonly [Key, string])[];
  timeline: Timeline<Key>;
  /** The interval that the user points at, counted from the first. Charts that share it show the same time. */
  pointer?: Signal<number | null>;
  isBytes?: boolean;
  /** For a tile that has its own title. */
  isSmall?: boolean;
}>;

/** The legend has the values at the pointer, or else the highest. */
export function Chart<Key extends string>(props: ChartProps<Key>): JSX.Element {
  const own = useSignal<number | null>(null);
  const { title, lines, timeline, pointer = own, isBytes = false, isSmall = false } = props;
  const { points, everyMs, spanMs, end, offsetMs } = timeline;
  const last = spanMs / everyMs - 1;
  const index = pointer.value === null ? null : Math.min(last, pointer.value);
  const highest = (key: Key): number => Math.max(0, ...points.map((point) => point[key]));
  const top = axisTop(Math.max(...lines.map(([key]) => highest(key))), isBytes);
  const numberText = isBytes ? sizeText : rateText;
  const clockText = (at: number): string => (everyMs < 60_000 ? timeText : localDateText)(at + offsetMs);
  const at = index === null ? null : end - spanMs + index * everyMs;
  const valueText = (key: Key): string => {
    const value =
      at === null ? highest(key) : points.find((one) => Math.abs(one.at - at) <= everyMs / 2)?.[key];
    return value === undefined || points.length === 0 ? '–' : numberText(value);
  };
  const when = at === null ? 'highest:' : `at ${clockText(at)}:`;
  const moveTo = (wanted: number): void => void (pointer.value = Math.max(0, Math.min(last, wanted)));
  const point = ({ clientX, currentTarget }: Readonly<{ clientX: number; currentTarget: Element }>): void => {
    const { left, width } = currentTarget.getBoundingClientRect();
    moveTo(Math.floor(((clientX - left) / width) * (last + 1)));
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowLeft: -1, ArrowRight: 1, Home: -last, End: last }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    moveTo(index === null && Math.abs(step) === 1 ? last : (index ?? last) + step);
  };
  return (
    <figure class={isSmall ? 'chart small' : 'chart'}>
      {isSmall ? null : <figcaption>{title}</figcaption>}
      <div class="scale" aria-hidden="true">
        {(isSmall ? [top, 0] : [top, top / 2, 0]).map((value) => (
          <span key={value}>{numberText(value)}</span>
        ))}
      </div>
      <div
        class="plot"
        role="slider"
        tabIndex={0}
        aria-label={title}
        aria-valuemax={last}
        aria-valuenow={index ?? last}
        aria-valuetext={`${when} ${lines.map(([key, name]) => `${name} ${valueText(key)}`).join(', ')}`}
        onPointerDown={point}
        onPointerMove={point}
        // A finger leaves when it is lifted.
        onPointerLeave={({ pointerType }) => pointerType === 'mouse' && (pointer.value = null)}
        onBlur={() => (pointer.value = null)}
        onKeyDown={onKeyDown}
      >
        <svg viewBox={`0 0 ${SIZE} ${SIZE}`} preserveAspectRatio="none" aria-hidden="true">
          <path class="grid" d={[0, SIZE / 2, SIZE].map((y) => `M0 ${y}H${SIZE}`).join('')} />
          {lines
            .map(([key], n) => <path key={key} class={STYLES[n]} d={pathOf(timeline, key, top)} />)
            .reverse()}
          {index === null ? null : (
            <path class="pointer" d={`M${((index + 0.5) / (last + 1)) * SIZE} 0V${SIZE}`} />
          )}
        </svg>
      </div>
      <div class="times" aria-hidden="true">
        {(isSmall ? [1] : [1, 0.5]).map((part) => (
          <span key={part}>{localDateText(end - part * spanMs + offsetMs)}</span>
        ))}
        <span>now</span>
      </div>
      <p class="key">
        {when}
        {lines.map(([key, name], n) => (
          <span key={key}>
            {isSmall ? null : (
              <svg width="18" height="4" aria-hidden="true">
                <path class={STYLES[n]} d="M0 2h18" />
              </svg>
            )}
            {isSmall ? valueText(key) : `${name} ${valueText(key)}`}
          </span>
        ))}
      </p>
    </figure>
  );
}

/** Returns a round number whose half is a whole number. */
function axisTop(highest: number, isBytes: boolean): number {
  const unit = isBytes ? 1024 ** Math.max(0, Math.floor(Math.log2(highest) / 10)) : 1;
  const step = unit * 2 * 10 ** Math.max(0, Math.floor(Math.log10(highest / unit / 2)));
  return Math.max(1, Math.ceil(highest / step)) * step;
}

/** Draws a step for each interval, and leaves a gap where no server has measured. */
export function pathOf<Key extends string>(
  { points, everyMs, spanMs, end }: Timeline<Key>,
  key: Key,
  top: number,
): string {
  const x = (at: number): number => Math.max(0, Math.round((1 + (at - end) / spanMs) * SIZE));
  return points
    .map((point, n) => {
      const isJoined = point.at - (points[n - 1]?.at ?? -Infinity) < 1.5 * everyMs;
      return `${isJoined ? 'V' : `M${x(point.at)} `}${Math.round((1 - point[key] / top) * SIZE)}H${x(point.at + everyMs)}`;
    })
    .join('');
}
