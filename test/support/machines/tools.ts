/**
 * Debian programs that tests use. If one is missing, its test fails and shows what to install, because a
 * skipped test proves nothing.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

const missing = (what: string): Error =>
  new Error(`${what} is not here; \`npm run test:integration\` installs or lists what these tests need`);

/** Throws unless all of them can be started. */
export function needMosquitto(): void {
  for (const program of ['mosquitto_pub', 'mosquitto_sub', 'mosquitto_rr'])
    if (spawnSync(program, ['--help']).error !== undefined) throw missing(program);
}

/** The same for programs whose package has the same name. */
export function needPrograms(...programs: readonly string[]): void {
  for (const program of programs) if (spawnSync(program, ['-v']).error !== undefined) throw missing(program);
}

/** Returns a Python with this module: Debian's own, if the first one in the PATH does not have it. */
function pythonWith(module: string, name: string): string {
  const found = ['python3', '/usr/bin/python3'].find(
    (python) => spawnSync(python, ['-c', `import ${module}`]).status === 0,
  );
  if (found === undefined) throw missing(name);
  return found;
}

export const pythonWithPaho = (): string => pythonWith('paho.mqtt.client', 'Eclipse Paho for Python');
export const pythonWithProton = (): string => pythonWith('proton', 'Qpid Proton for Python');

/** The library with which a program can have its own hosts file. */
export function nssWrapper(): string {
  const found = ['x86_64-linux-gnu', 'aarch64-linux-gnu', '.']
    .map((machine) => `/usr/lib/${machine}/libnss_wrapper.so`)
    .find((file) => existsSync(file));
  if (found === undefined) throw missing('libnss_wrapper.so');
  return found;
}
