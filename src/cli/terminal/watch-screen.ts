/** Repeats a screen for `--watch`, until the process gets a signal. In a terminal, each one replaces the last. */
import { setTimeout as sleep } from 'node:timers/promises';
import { platform } from '../../io/platform/index.ts';
import { sanitise } from './sanitise.ts';

const REFRESH_MS = 2_000;

type Screen = Readonly<{ text: string; code: number }>;

/** Returns the exit code of the last screen. */
export async function watchScreen(render: () => Promise<Screen>): Promise<number> {
  const ended = new AbortController();
  process.once('SIGINT', () => ended.abort());
  process.once('SIGTERM', () => ended.abort());
  process.stdout.on('error', () => ended.abort());
  for (;;) {
    const { text: written, code } = await render();
    const text = platform.translateHints(written);
    process.stdout.write(process.stdout.isTTY ? inPlace(text) : `${text}\n\n`);
    await sleep(REFRESH_MS, null, { signal: ended.signal }).catch(() => null);
    if (ended.signal.aborted) return code;
  }
}

/** Overwrites the screen line by line, which avoids flicker, and clears the rest. */
const inPlace = (text: string): string =>
  `\u001b[H${sanitise(text).replaceAll('\n', '\u001b[K\n')}\u001b[K\n\u001b[J`;
