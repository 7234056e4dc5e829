/** Defines the errors with which `lockstep apply` refuses a change or fails. */
import type { ServerName } from '../../base/index.ts';
import { SaveError } from './save-error.ts';

const applyErrors = {
  LS_APPLY_AWAY: (other: ServerName, keys: string, why: string) =>
    keys === ''
      ? `nothing was changed, because the ${other} has gone away since the changes were shown (${why}). Run lockstep apply again`
      : `nothing was changed, because the ${other} must get ${keys} too, and it is not responding (${why}). Start it, then run lockstep apply again. If it stays away, add --alone, and run lockstep apply once more when it is back`,
  LS_APPLY_BUSY: (by: string) =>
    `nothing was changed, because ${by || 'another operator'} is applying a change at this moment. Try again when that is done`,
  LS_APPLY_CHANGED: (returned?: ServerName) =>
    `nothing was changed, because ${returned === undefined ? 'a profile was edited' : `the ${returned} came back`} after the changes were shown. Run lockstep apply again`,
  LS_APPLY_CONFLICT: (me: ServerName, other: ServerName, keys: string, why: string) =>
    `nothing was changed, because the profile of the ${other} has other values for ${keys}, and ${why}. To keep those, run lockstep apply --overwrite on the ${other}. To replace them with the values of the ${me}, add --overwrite here. With --dry-run, both only show the result`,
  LS_APPLY_STOP_BOTH: (keys: string) =>
    `nothing was changed, because a running pair can't change ${keys}. Make this change in the profiles of both servers, stop both, and then start them. docs/operate/replace.md shows how to move the lock`,
  LS_APPLY_SECRET: (why: string, todo: string) => `pair.secret was not changed, because ${why}. ${todo}`,
  LS_APPLY_SECRET_STOPPED: (why: string) =>
    `the change of pair.secret has stopped halfway, so the old secret may still work. The pair works as before. When both servers are running, use lockstep apply --new-secret, or write your own to pair.secret, remove pair.otherSecret, and run lockstep apply. The last step reported: ${why}`,
  LS_APPLY_PORT: (section: string, port: number) =>
    `nothing was changed, because both servers are on one machine and would use the port ${port}. Give ${section}.port a different value in each profile, then run lockstep apply again`,
  LS_APPLY_READ_ONLY: (file: string, why: string) =>
    `nothing was changed, because the server can't write ${file} (${why}). Make the same change in that file yourself, then run lockstep apply again. Or give the file and its directory to the user that runs the server`,
  LS_APPLY_ENVIRONMENT: (key: string) =>
    `nothing was changed, because the container sets ${key} from its environment at each start. Undo the edit. Change the variables of both containers instead, and recreate them, the standby first`,
  LS_APPLY_OVERRIDDEN: (key: string, origin: 'set' | 'enterprise') =>
    origin === 'set'
      ? `nothing was changed, because --set overrides ${key} in the command that started the server. Restart it without that option`
      : `nothing was changed, because ${key} comes from the enterprise server. Change it there, then restart both servers, the standby first`,
  LS_APPLY_UNCONFIRMED: (server: ServerName, why: string) =>
    `the ${server} did not confirm the change (${why}). Run lockstep status to see whether the servers differ, and lockstep apply again if they do`,
} as const;

type Errors = typeof applyErrors;

export function applyError<C extends keyof Errors>(code: C, ...facts: Parameters<Errors[C]>): SaveError {
  const text = applyErrors[code] as (...all: Parameters<Errors[C]>) => string; // The function of this code.
  return new SaveError(code, text(...facts));
}
