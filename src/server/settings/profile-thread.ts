/**
 * Reads and changes the server's profile in a thread of the side process. Reading one takes many milliseconds,
 * for which clients would have to wait.
 */
import { fileURLToPath } from 'node:url';
import { fileThread, ThreadCalls } from '../../io/side-process/index.ts';
import type { ProfileRequest } from '../../profile/index.ts';
import type { ProfileFile } from './profile-file.ts';

export type ProfileCall = keyof ProfileFile;

export class ProfileThread implements Pick<ProfileFile, ProfileCall> {
  readonly #request: ProfileRequest;
  readonly #calls: ThreadCalls;

  constructor(
    request: ProfileRequest,
    script = fileURLToPath(new URL('./profile-main.js', import.meta.url)),
  ) {
    this.#request = request;
    this.#calls = new ThreadCalls(
      (events) => fileThread(script, events),
      'the thread that reads the profile',
    );
  }

  settings = this.#delegate('settings');
  draft = this.#delegate('draft');
  takeBack = this.#delegate('takeBack');
  read = this.#delegate('read');
  draftApply = this.#delegate('draftApply');
  write = this.#delegate('write');
  copyLeaves = this.#delegate('copyLeaves');

  #delegate<N extends ProfileCall>(call: N): ProfileFile[N] {
    // The cast is safe, because the thread has the same functions with the same types.
    return ((...args: readonly unknown[]) =>
      this.#calls.request(call, [this.#request, ...args])) as ProfileFile[N];
  }
}
