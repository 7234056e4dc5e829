/** Repeats a screen for `--watch`, until the process gets a signal. In a terminal, each one replaces the last. */
import { setTimeout as sleep } from 'node:timers/promises';
import { harmless } from './terminal.ts';

const EVERY_MS = 2_000;

type Shown = Readonly<{ text: string; code: number }>;

/** Returns the exit code of the last screen. */
export async function watching(look: () => Promise<Shown>): Promise<number> {
  const ended = new AbortController();
  process.once('SIGINT', () => ended.abort());
  process.once('SIGTERM', () => ended.abort());
  process.stdout.on('error', () => ended.abort());
  for (;;) {
    const { text, code } = await look();
    process.stdout.write(process.stdout.isTTY ? inPlace(text) : `${text}\n\n`);
    await sleep(EVERY_MS, null, { signal: ended.signal }).catch(() => null);
    if (ended.signal.aborted) return code;
  }
}

/** Overwrites the screen line by line, which avoids flicker, and clears the rest. */
const inPlace = (text: string): string =>
  `\u001b[H${harmless(text).replaceAll('\n', '\u001b[K\n')}\u001b[K\n\u001b[J`;
