/** Finds the source file of a line in dist/. The bundler starts the code of each file with a comment that names it. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const MARKER = /^\/\/ (?:.*\/)?((?:src|node_modules)\/\S+\.[cm]?[jt]s)$/;
/** The position in a line of a stack trace. */
const POSITION = /(file:\/\/\S+\.js):(\d+):\d+/g;

type Start = Readonly<{ line: number; source: string }>;
const startsByUrl = new Map<string, readonly Start[]>();

/** Returns for example `src/core/pair/step.ts`; null if the file is not a bundle. Lines start at 1. */
export function sourceAt(url: string, line: number): string | null {
  const starts = startsByUrl.get(url) ?? startsIn(url);
  startsByUrl.set(url, starts);
  return starts.findLast((start) => start.line <= line)?.source ?? null;
}

function startsIn(url: string): Start[] {
  try {
    return readFileSync(fileURLToPath(url), 'utf8')
      .split('\n')
      .flatMap((text, index) => {
        const source = MARKER.exec(text)?.[1];
        return source === undefined ? [] : [{ line: index + 1, source }];
      });
  } catch {
    // An upgrade may have removed the file.
    return [];
  }
}

/** Adds the source file before each position in a stack trace. */
export const withSources = (trace: string): string =>
  trace.replace(POSITION, (position, url: string, line: string) => {
    const source = sourceAt(url, Number(line));
    return source === null ? position : `${source} in ${position}`;
  });

/** Returns the stack trace, which a bug report needs. */
export const stackOf = (error: unknown): string =>
  error instanceof Error ? withSources(error.stack ?? error.message) : String(error);

/** Makes Node name the source files when it ends this process because of an uncaught error. */
export function nameSourcesOfUncaughtErrors(): void {
  process.on('uncaughtExceptionMonitor', (error: unknown) => {
    if (error instanceof Error) Reflect.set(error, 'stack', stackOf(error));
  });
}
