/** A protected pair with the profiles, users and rules that `lockstep import activemq` writes. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFailed } from 'vitest';
import { SERVERS, type ListenerKind } from '../../../src/base/index.ts';
import { freePorts } from '../free-ports.ts';
import { ClientProcess } from './client-process.ts';
import { freshPair } from './traffic.ts';

/** `kind`: that of its only connector. `port`: where the active server has this listener. */
export async function importedPair(conf: string, kind: ListenerKind, sets: readonly string[] = []) {
  const [pair, first] = await Promise.all([freshPair(sets), freePorts(2)]);
  onTestFailed(() => console.log(`The pair's ports: ${first} and ${first + 1}`));
  pair.usesListenersOfProfile = true;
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

const JARS = [
  ...['client', 'broker', 'spring', 'jaas'].map((part) => `activemq-${part}`),
  ...['aop', 'beans', 'context', 'core', 'expression'].map((part) => `spring3-${part}`),
  ...'xbean-spring commons-logging geronimo-annotation-1.3-spec geronimo-jms_1.1_spec geronimo-j2ee-management-1.1-spec hawtbuf slf4j-api slf4j-nop'.split(
    ' ',
  ),
].map((name) => `/usr/share/java/${name}.jar`);

/** Starts a program of test/support/clients that runs the ActiveMQ of this conf directory beside its own clients. */
export const withActiveMq = (program: string, conf: string, more: readonly string[] = []): ClientProcess =>
  new ClientProcess([
    ...['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'],
    ...[`-Dorg.apache.activemq.default.directory.prefix=${conf}/`, '-cp', JARS.join(':')],
    ...[join(import.meta.dirname, `../clients/${program}.java`), conf, ...more],
  ]);
