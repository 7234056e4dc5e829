/**
 * Sends an alert by running an operator's script or program, without a shell. The program gets the event on standard
 * input and as environment variables, and none of this server's own variables except for the name of a further pair.
 */
import { spawn } from 'node:child_process';
import type { SendResult, AlertMessage } from '../ports.ts';
import { stat } from '../../../io/side-process/index.ts';
import { instanceVariables } from '../../../io/system/index.ts';

const TIMEOUT_MS = 30_000;
/** Maximum length of the program's error output that is reported if it fails. */
const STDERR_BYTES_MAX = 2_000;

type Script = Extract<AlertMessage, { way: 'script' }>;

export async function runAlertScript(script: Script): Promise<SendResult> {
  const [program = ''] = script.command;
  // Node blocks until the program has started, and all clients wait with it. So this first checks that the
  // program's disk responds.
  return (await isResponding(program))
    ? spawnScript(script)
    : { kind: 'failed', why: `${program} is not responding` };
}

function isResponding(path: string): Promise<boolean> {
  return new Promise((settle) => {
    const timer = setTimeout(settle, TIMEOUT_MS, false);
    const onResponse = (): void => {
      clearTimeout(timer);
      settle(true);
    };
    stat(path).then(onResponse, onResponse);
  });
}

function spawnScript({ command: [program = '', ...args], input, variables }: Script): Promise<SendResult> {
  return new Promise((settle) => {
    const { PATH = '/usr/bin:/bin', HOME = '/', LANG = 'C.UTF-8' } = process.env;
    const child = spawn(program, args, {
      env: { PATH, HOME, LANG, ...instanceVariables(), ...variables },
      stdio: ['pipe', 'ignore', 'pipe'],
      // A process group of its own, so that everything the program has started ends with it.
      detached: true,
    });
    let stderrText = '';
    let isTimedOut = false;
    const timer = setTimeout(() => {
      isTimedOut = true;
      killGroup(child.pid);
    }, TIMEOUT_MS);
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      stderrText = (stderrText + text).slice(-STDERR_BYTES_MAX);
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
      const last = stderrText.trim().split('\n').at(-1) ?? '';
      const exitReason = isTimedOut
        ? `it did not finish within ${TIMEOUT_MS / 1000} s`
        : `it exited with ${code ?? signal ?? '?'}`;
      settle(
        code === 0
          ? { kind: 'sent' }
          : { kind: 'failed', why: last === '' ? exitReason : `${exitReason}: ${last}` },
      );
    });
  });
}

function killGroup(pid: number | undefined): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL');
  } catch {
    // The program has just ended on its own.
  }
}
