/** Installs the witness's service with a directory and a loopback port of its own, and removes it again. */
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { errorText, required } from '../../src/base/index.ts';
import { WindowsService } from '../../src/io/platform/index.ts';
import { requestWitnessInfo } from '../../src/io/witness-client/index.ts';
import { LOCKSTEP, Program, ROOT, until } from './programs.ts';

const RESTARTS = 3;
const HOST = '127.0.0.1';

const witness = (...words: string[]): Promise<Program> =>
  new Program([LOCKSTEP, 'witness', ...words]).exitsWith(0);
const net = (verb: string): Promise<Program> => new Program(['net', verb, 'lockstep-witness']).exitsWith(0);

/** Yields a line for each result. */
export async function* checkService(): AsyncGenerator<string, void, void> {
  const reason = reasonToSkip();
  if (reason !== null) return yield `not checked: the witness service, because ${reason}`;
  // The service's account can't read the user's temporary directory.
  const directory = await mkdtemp(
    join(required(process.env['ProgramData'], 'ProgramData'), 'lockstep test (é) '),
  );
  const installed = await witness('install', '--directory', directory, '--host', HOST, '--port', '0');
  try {
    yield* checkInstalled(directory, Number(await installed.prints(/on port (\d+)/)));
  } finally {
    await witness('uninstall');
  }
  await new Program([LOCKSTEP, 'witness', '--directory', directory]).prints(/^test .*not running/s);
  await rm(directory, { recursive: true });
  yield 'checked: the removal of the service keeps its pairs';
}

function reasonToSkip(): string | null {
  const service = WindowsService.of(ROOT);
  if (service === null) return 'only the zip has it';
  try {
    return service.exists() ? 'this machine has one, which the test must not disturb' : null;
  } catch (error) {
    return errorText(error);
  }
}

async function* checkInstalled(directory: string, port: number): AsyncGenerator<string, void, void> {
  const access = { host: HOST, port, pair: 'test', key: randomBytes(32).toString('hex') };
  const [file, log] = [join(directory, 'for-witness.yaml'), join(directory, 'witness.log')];
  const logged = async (pattern: RegExp): Promise<string[]> =>
    (await readFile(log, 'utf8')).match(pattern) ?? [];
  const waitUntilStoring = (): Promise<void> =>
    until(
      async () => {
        const info = await requestWitnessInfo(access, { timeoutMs: 5_000, measures: true });
        return info.kind === 'answered' && info.storeMs !== null;
      },
      () => `the witness does not respond, or can't write; see ${log}`,
    );
  await writeFile(file, `pair: test\nkey: "${access.key}"\n`);
  await witness('add', file, '--directory', directory);
  await waitUntilStoring();
  yield 'checked: the witness service installs, accepts a pair, and can write its record';

  for (let stops = 1; stops <= RESTARTS; stops += 1) {
    await net('stop');
    await until(
      async () => (await logged(/ended with exit code 0/g)).length === stops,
      () => `the witness has not stopped cleanly; see ${log}`,
    );
    await net('start');
    await waitUntilStoring();
  }
  yield `checked: the service stops cleanly and starts again, ${RESTARTS} times`;

  const processes = /(?<=as process )\d+/g;
  const before = await logged(processes);
  await new Program(['taskkill', '-f', '-pid', before.at(-1) ?? '']).exitsWith(0);
  await waitUntilStoring();
  assert((await logged(processes)).length > before.length, `the witness was not restarted; see ${log}`);
  yield 'checked: the service restarts a witness that was killed';
}
