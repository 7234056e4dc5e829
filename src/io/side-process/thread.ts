/** A thread that runs a script and exchanges messages with it. */
import { Worker } from 'node:worker_threads';
import { errorText } from '../../base/index.ts';

export type ThreadEvents = Readonly<{
  onMessage: (message: unknown) => void;
  /** The thread has failed or could not start. It sends nothing more. */
  ended: (why: string) => void;
}>;
export type Thread = Readonly<{ post: (message: unknown) => void }>;

/** Memory for young objects. Nothing that the thread reads lives long. */
const YOUNG_MIB = 4;

export function newThread(script: string, { onMessage, ended }: ThreadEvents): Thread {
  const worker = new Worker(script, {
    // The thread needs none of this process's Node options.
    execArgv: [],
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MIB },
  });
  let why = 'it ended';
  worker.on('message', onMessage);
  worker.on('error', (error) => (why = errorText(error)));
  worker.on('exit', () => ended(why));
  // The thread must not keep the process running.
  worker.unref();
  return { post: (message) => worker.postMessage(message) };
}
