/** The thread that reads and changes the server's profile. */
import { handleCalls } from '../../io/side-process/index.ts';
import type { ProfileRequest } from '../../profile/index.ts';
import { ProfileFile } from './profile-file.ts';
import type { ProfileCall } from './profile-thread.ts';

let file: ProfileFile | null = null;
handleCalls((call, [request, ...args]) => {
  // The casts are safe, because the type `ProfileThread` has checked the call in the calling thread.
  file ??= new ProfileFile(request as ProfileRequest);
  const method = file[call as ProfileCall].bind(file) as (...args: readonly unknown[]) => Promise<unknown>;
  return method(...args);
});
