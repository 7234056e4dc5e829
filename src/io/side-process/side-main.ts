/**
 * The side process, for calls that may hang or take long. It ends by SIGKILL, because `process.exit` would
 * wait for threads that are stuck on a share.
 */
import { getPriority, setPriority } from 'node:os';
import { ignoreStopSignals } from '../platform/index.ts';
import { CALLS } from './calls.ts';
import { valueKindOf, serialiseError, type FromSide, type ToSide } from './messages.ts';
import { newThread, type Thread } from './thread.ts';

/** At this priority, the process gets a quarter of a CPU that the server needs too, and all of an idle one. */
const NICENESS = 5;
/** Time for the server's last calls, such as a line for its log, to finish. */
const SHUTDOWN_TIMEOUT_MS = 1_000;

process.title = 'lockstep-side';
// Only root may raise its priority, so a server that was started with `nice` keeps its own.
setPriority(Math.max(NICENESS, getPriority()));

const endNow = (): void => void process.kill(process.pid, 'SIGKILL');
let inFlight = 0;
let isDisconnected = false;
const threads = new Map<number, Thread>();

const send = (message: FromSide): void => {
  if (process.connected) process.send?.(message, undefined, undefined, () => undefined);
};

ignoreStopSignals();
// The pipe closes when the server ends, however it ends.
process.on('disconnect', () => {
  isDisconnected = true;
  if (inFlight === 0) endNow();
  setTimeout(endNow, SHUTDOWN_TIMEOUT_MS);
});
if (!process.connected) endNow();

process.on('message', (value) => {
  const message = value as ToSide; // Sent by side-process.ts of the same installation.
  const { id } = message;
  if (message.type === 'call') void handleCall(message);
  else if (message.type === 'tell') threads.get(id)?.post(message.message);
  else {
    const onMessage = (payload: unknown): void => send({ type: 'heard', id, message: payload });
    const ended = (why: string): void => {
      threads.delete(id);
      send({ type: 'ended', id, why });
    };
    threads.set(id, newThread(message.script, { onMessage, ended }));
  }
});

async function handleCall({ id, name, words: args }: Extract<ToSide, { type: 'call' }>): Promise<void> {
  inFlight += 1;
  try {
    // The cast is safe, because the server has checked the arguments against the types of these functions.
    const value = await (CALLS[name] as (...args: readonly unknown[]) => Promise<unknown>)(...args);
    send({ type: 'answer', id, value, kind: valueKindOf(value) });
  } catch (error) {
    send({ type: 'refusal', id, ...serialiseError(error) });
  } finally {
    inFlight -= 1;
    if (isDisconnected && inFlight === 0) endNow();
  }
}
