/** Shows the initial verdict, which is part of the HTML, to people who have not signed in. */
import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import type { ServerName } from '../base/index.ts';
import type { PairCondition } from '../reports/index.ts';
import { VerdictBanner } from './components/index.ts';
import { ownAddress } from './own-address.ts';
import { receivedAt, isStale } from './state.ts';

const EVERY_MS = 1_500;

type InitialState = Readonly<{ name: string; word: PairCondition; means: string; active: ServerName }>;
const shown = signal(initialStateIn(document));
export const initialPairName = (): string => shown.value.name;

export function InitialVerdict(): JSX.Element {
  useEffect(() => {
    const timer = setInterval(() => void poll(), EVERY_MS);
    return () => clearInterval(timer);
  }, []);
  const { active, ...verdict } = shown.value;
  return (
    <VerdictBanner verdict={verdict} active={active} age={isStale.value ? 'not responding' : undefined} />
  );
}

async function poll(): Promise<void> {
  const response = await fetch(`${ownAddress}/`, { cache: 'no-store' }).catch(() => null);
  if (response?.ok !== true) return;
  shown.value = initialStateIn(new DOMParser().parseFromString(await response.text(), 'text/html'));
  receivedAt.value = Date.now();
}

function initialStateIn(page: Document): InitialState {
  const text = (selector: string): string => page.querySelector(selector)?.textContent ?? '';
  return {
    name: text('.head strong'),
    // As src/web/initial-html.tsx writes them.
    word: text('.verdict h1') as PairCondition,
    active: (page.body.dataset['active'] ?? 'primary') as ServerName,
    means: text('.verdict p'),
  };
}
