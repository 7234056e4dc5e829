/** A note beside a page's title: which server its numbers come from, or why they are old. */
import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { activeIn, isActive, stateIn } from '../../active.ts';
import { timeText } from '../../format.ts';
import { isStale, receivedAt, type PairResponse } from '../../state.ts';

export function FailoverNote({ pair }: Readonly<{ pair: PairResponse }>): JSX.Element {
  const openedAt = useRef(pair.at).current;
  const active = activeIn(pair);
  const takeoverAt = pair[active]?.lastTakeover?.at ?? 0;
  const problem = isStale.value
    ? `No server has responded since ${timeText(receivedAt.value)}. This page keeps trying.`
    : isActive(stateIn(pair, active))
      ? null
      : 'No server is active. This page continues when one has taken over.';
  const usual =
    takeoverAt > openedAt ? `the ${active} took over at ${timeText(takeoverAt)}` : `the ${active} is active`;
  return (
    <span role="status" class={problem === null ? undefined : 'wrong'}>
      {problem ?? usual}
    </span>
  );
}
