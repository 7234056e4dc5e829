/**
 * Sends an alert by running an operator's script or program, without a shell. The program gets the event on standard
 * input and as environment variables, and none of this server's own variables except for the name of a further pair.
 */
import { spawn } from 'node:child_process';
import type { Delivery, Outgoing } from '../../ports/index.ts';
import { stat } from '../side/index.ts';
import { ownPairVariables } from '../system/index.ts';

const TIME_MS = 30_000;
/** Maximum length of the program's error output that is reported if it fails. */
const SAID_BYTES_MAX = 2_000;

type Script = Extract<Outgoing, { way: 'script' }>;

export async function runScript(script: Script): Promise<Delivery> {
  const [program = ''] = script.command;
  // Node blocks until the program has started, and all clients wait with it. So this first checks that the
  // program's disk responds.
  return (await isResponding(program))
    ? begun(script)
    : { kind: 'failed', why: `${program} is not responding` };
}

function isResponding(path: string): Promise<boolean> {
  return new Promise((settle) => {
    const timer = setTimeout(settle, TIME_MS, false);
    const answered = (): void => {
      clearTimeout(timer);
      settle(true);
    };
    stat(path).then(answered, answered);
  });
}

function begun({ command: [program = '', ...words], input, variables }: Script): Promise<Delivery> {
  return new Promise((settle) => {
    const { PATH = '/usr/bin:/bin', HOME = '/', LANG = 'C.UTF-8' } = process.env;
    const child = spawn(program, words, {
      env: { PATH, HOME, LANG, ...ownPairVariables(), ...variables },
      stdio: ['pipe', 'ignore', 'pipe'],
      // A process group of its own, so that everything the program has started ends with it.
      detached: true,
    });
    let said = '';
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      end(child.pid);
    }, TIME_MS);
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      said = (said + text).slice(-SAID_BYTES_MAX);
    });
    // The program need not read its input.
    child.stdin.on('error', () => undefined);
    child.stdin.end(input);
    child.once('error', (error) => {
      clearTimeout(timer);
      settle({ kind: 'failed', why: error.message });
    });
    child.once('exit', (code, signal) => {
      clearTimeout(timer);
      const last = said.trim().split('\n').at(-1) ?? '';
      const ending = isLate
        ? `it did not finish within ${TIME_MS / 1000} s`
        : `it exited with ${code ?? signal ?? '?'}`;
      settle(
        code === 0 ? { kind: 'sent' } : { kind: 'failed', why: last === '' ? ending : `${ending}: ${last}` },
      );
    });
  });
}

function end(pid: number | undefined): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL');
  } catch {
    // The program has just ended on its own.
  }
}
