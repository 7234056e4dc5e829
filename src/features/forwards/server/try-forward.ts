/** Tries a forward from this server. It need not be running. */
import { withTimeout } from '../../../ports/index.ts';
import type { ServerContext } from '../../../server/context.ts';
import type { ConnectionTestResult } from '../ports.ts';

/** The running forward is tried if the file can't be read in this time. */
const READ_MS_MAX = 5_000;

/** Tries a forward as this server's own file has it, or else as it runs. `isApplied`: it runs with these settings. */
export async function tryForwardOfFile(
  {
    forwards,
    profile,
    profileFile,
    clock,
  }: Pick<ServerContext, 'forwards' | 'profile' | 'profileFile' | 'clock'>,
  name: string,
): Promise<Readonly<{ result: ConnectionTestResult; isApplied: boolean }>> {
  const file = await withTimeout(clock, READ_MS_MAX, profileFile.read()).catch(() => undefined);
  const found = [file?.snapshot.profile, profile].find((one) => Object.hasOwn(one?.forwards ?? {}, name));
  if (found === undefined) {
    const todo =
      file === undefined
        ? "This server's profile has errors or can't be read. Run `lockstep profiles check` there."
        : "Check the name. If it is only in the other server's profile, `lockstep apply --dry-run` there tries it from both servers.";
    return { result: { kind: 'setUp', why: `there is no forward ${name}`, todo }, isApplied: true };
  }
  const isApplied = JSON.stringify(found.forwards[name]) === JSON.stringify(profile.forwards[name]);
  return { result: await forwards.testConnection(name, found.forwards), isApplied };
}
