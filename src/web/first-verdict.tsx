/** Shows the initial verdict, which is part of the HTML, to people who have not signed in. */
import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import type { PairWord } from '../core/verdict/index.ts';
import { Verdict } from './parts/index.ts';
import { heardAt, isOld, type ServerName } from './state.ts';

const EVERY_MS = 1_500;

type First = Readonly<{ name: string; word: PairWord; means: string; active: ServerName }>;
const shown = signal(firstIn(document));
export const firstName = (): string => shown.value.name;

export function FirstVerdict(): JSX.Element {
  useEffect(() => {
    const timer = setInterval(() => void lookAgain(), EVERY_MS);
    return () => clearInterval(timer);
  }, []);
  const { active, ...verdict } = shown.value;
  return <Verdict verdict={verdict} active={active} age={isOld.value ? 'not responding' : undefined} />;
}

async function lookAgain(): Promise<void> {
  const response = await fetch('/', { credentials: 'omit', cache: 'no-store' }).catch(() => null);
  if (response?.ok !== true) return;
  shown.value = firstIn(new DOMParser().parseFromString(await response.text(), 'text/html'));
  heardAt.value = Date.now();
}

function firstIn(page: Document): First {
  const text = (selector: string): string => page.querySelector(selector)?.textContent ?? '';
  return {
    name: text('.head strong'),
    // As src/web/first.tsx writes them.
    word: text('.verdict h1') as PairWord,
    active: (page.body.dataset['active'] ?? 'primary') as ServerName,
    means: text('.verdict p'),
  };
}
