/** A protected pair with the profiles, users and rules that `lockstep import activemq` writes. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFailed } from 'vitest';
import { SERVERS, type ListenerKind } from '../../../src/base/index.ts';
import { freePorts } from '../free-ports.ts';
import { freshPair } from './traffic.ts';

/** `kind`: that of its only connector. `port`: where the active server has this listener. */
export async function importedPair(conf: string, kind: ListenerKind, sets: readonly string[] = []) {
  const [pair, first] = await Promise.all([freshPair(sets), freePorts(2)]);
  onTestFailed(() => console.log(`The pair's ports: ${first} and ${first + 1}\n${pair.transcript()}`));
  const made = join(pair.home, 'made');
  const command = [pair.hosts.primary.main, 'import', 'activemq', conf, '--directory', made];
  const { stdout } = await promisify(execFile)(process.execPath, command, { env: pair.environment });
  for (const [n, name] of SERVERS.entries()) {
    pair.serverSettings[name].push(`listeners.${kind}.port=${first + n}`);
    pair.start(name, ['--profile', made]);
  }
  const { active } = await pair.waitUntilProtected();
  const added = await pair.run('access add', active, [join(made, 'access.yaml'), '--profile', made]);
  expect(added.code, added.output).toBe(0);
  return { pair, active, made, output: stdout, port: first + SERVERS.indexOf(active) };
}
