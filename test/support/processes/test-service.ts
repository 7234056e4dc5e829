/**
 * A test service and its log, to which each of its processes writes a line every 50 ms, including one that
 * hides in its own session. It shows whether two servers had the service at the same time.
 */
import { chmod, open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { PairUnderTest } from './pair.ts';

/** A bash loop that starts no process for a line, because many of these run during a test. */
const SCRIPT = `#!/bin/bash
# <file> [what it does at SIGTERM]
say() { local now=\${EPOCHREALTIME/[.,]/}; echo "$1 $LOCKSTEP_SERVER $LOCKSTEP_TOKEN \${now%???}" >> "$file"; }
pause() { read -rt 0.05 -u "$never"; }
exec {never}<> <(:)
if [ "$1" = hidden ]; then
  file=$2
  while :; do say hidden; pause; done
fi
file=$1
trap 'over=yes' TERM
say begin
setsid "$0" hidden "$file" &
while [ -z "$over" ]; do say runs; pause; done
\${2:-:}
say end
`;

/** The time of one server with the service, from its first line to its last. */
export type ServiceRun = Readonly<{
  server: string;
  token: number;
  from: number;
  to: number;
  words: Set<string>;
}>;

export class TestService {
  readonly file: string;
  readonly program: string;
  readonly #pair: PairUnderTest;
  readonly #runs = new Map<string, ServiceRun>();
  /** Number of bytes that were read. */
  #readBytes = 0;

  private constructor(pair: PairUnderTest, name: string) {
    this.#pair = pair;
    this.file = join(pair.home, `${name}.diary`);
    this.program = join(pair.home, `${name}.sh`);
  }

  static async open(pair: PairUnderTest, name = 'report'): Promise<TestService> {
    const service = new TestService(pair, name);
    await writeFile(service.program, SCRIPT);
    await chmod(service.program, 0o755);
    await writeFile(service.file, '');
    return service;
  }

  async runs(): Promise<ServiceRun[]> {
    const file = await open(this.file);
    try {
      const { size } = await file.stat();
      const from = this.#readBytes;
      const { buffer } = await file.read({ buffer: Buffer.alloc(size - from), position: from });
      // The last line may be incomplete. Simultaneous calls read the same.
      const length = buffer.lastIndexOf('\n') + 1;
      if (this.#readBytes === from && length > 0) {
        this.#readBytes += length;
        for (const line of buffer.toString('utf8', 0, length - 1).split('\n')) this.#note(line);
      }
    } finally {
      await file.close();
    }
    return [...this.#runs.values()];
  }

  #note(line: string): void {
    const [word = '', server = '', token = '', time = ''] = line.split(' ');
    // Each start begins a new turn, even on the same server.
    const key = `${server} ${token}`;
    const known = this.#runs.get(key) ?? {
      server,
      token: Number(token),
      from: Number(time),
      to: 0,
      words: new Set(),
    };
    known.words.add(word);
    this.#runs.set(key, { ...known, to: Math.max(known.to, Number(time)) });
  }

  /** Resolves to this server's turn that has started after `token`. */
  waitForStart(server: string, token = 0): Promise<ServiceRun> {
    return this.#pair.until(
      `the service on the ${server}`,
      async () => (await this.runs()).find((run) => run.server === server && run.token > token) ?? null,
    );
  }

  /** Resolves when none of its processes has written for a while on that server. */
  waitForSilence(server: string, token: number): Promise<ServiceRun> {
    return this.#pair.until(`silence of the service on the ${server}`, async () => {
      const run = (await this.runs()).find((one) => one.server === server && one.token === token);
      return run !== undefined && Date.now() - run.to > 400 ? run : null;
    });
  }
}

/** Returns turns that overlap, in which two servers had the service. */
export const overlaps = (runs: readonly ServiceRun[]): string[] =>
  runs.flatMap((one, index) =>
    runs
      .slice(index + 1)
      .filter((other) => one.from <= other.to && other.from <= one.to)
      .map((other) => `${one.server} with ${one.token} and ${other.server} with ${other.token}`),
  );
