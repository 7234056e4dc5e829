/**
 * Reads a directory in a thread of its own, which starts with the first call. A directory that hangs then
 * holds up no other.
 */
import { fileURLToPath } from 'node:url';
import { fileThread, watchCall, ThreadCalls } from '../../../io/side-process/index.ts';
import type { DirectoryReader } from './blocking-reader.ts';

export class ReadingThread implements DirectoryReader {
  readonly #calls: ThreadCalls;

  constructor(script = fileURLToPath(new URL('./reading-main.js', import.meta.url))) {
    this.#calls = new ThreadCalls(
      (events) => fileThread(script, events),
      'the thread that reads directories',
    );
  }

  prints(...args: Parameters<DirectoryReader['prints']>): ReturnType<DirectoryReader['prints']> {
    return this.#request('prints', args);
  }

  entries(...args: Parameters<DirectoryReader['entries']>): ReturnType<DirectoryReader['entries']> {
    return this.#request('entries', args);
  }

  digest(...args: Parameters<DirectoryReader['digest']>): ReturnType<DirectoryReader['digest']> {
    return this.#request('digest', args);
  }

  sync(...args: Parameters<DirectoryReader['sync']>): ReturnType<DirectoryReader['sync']> {
    return this.#request('sync', args);
  }

  #request<T>(
    call: keyof DirectoryReader,
    args: readonly [string | readonly string[], ...unknown[]],
  ): Promise<T> {
    // The cast is safe, because the thread has the same functions with the same types.
    const response = this.#calls.request(call, args) as Promise<T>;
    const [path] = [args[0]].flat();
    if (path !== undefined) watchCall(path, response);
    return response;
  }
}
