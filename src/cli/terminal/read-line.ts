/** Reads one line from a terminal, a pipe or a file. */
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';

/** Returns null if there is no line. Closes the input, so that it does not keep the process alive. */
export async function readLine(input: Readable): Promise<string | null> {
  const lines = createInterface({ input });
  try {
    for await (const line of lines) return line.trim();
    return null;
  } finally {
    lines.close();
    input.destroy();
  }
}
