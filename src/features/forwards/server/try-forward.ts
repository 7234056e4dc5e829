/** Tries a forward from this server. It need not be running. */
import { withTimeout } from '../../../ports/index.ts';
import type { ServerContext } from '../../../server/context.ts';
import type { ConnectionTestResult } from '../ports.ts';

/** The running forward is tried if the file can't be read in this time. Reading has a low priority on a busy machine. */
const READ_MS_MAX = 30_000;

const WHY_UNREAD = {
  failed: "This server's profile has errors or can't be read. Run `lockstep profiles check` there.",
  timedOut: `This server could not read its profile within ${READ_MS_MAX / 1000} s. Check its load and its disk, and try again.`,
} as const;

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
  const reading = profileFile.read().catch(() => 'failed' as const);
  const file = (await withTimeout(clock, READ_MS_MAX, reading)) ?? 'timedOut';
  const [inFile, whyUnread] =
    typeof file === 'string' ? [undefined, WHY_UNREAD[file]] : [file.snapshot.profile, null];
  const found = [inFile, profile].find((one) => Object.hasOwn(one?.forwards ?? {}, name));
  if (found === undefined) {
    const todo =
      whyUnread ??
      "Check the name. If it is only in the other server's profile, `lockstep apply --dry-run` there tries it from both servers.";
    return { result: { kind: 'setUp', why: `there is no forward ${name}`, todo }, isApplied: true };
  }
  const isApplied = JSON.stringify(found.forwards[name]) === JSON.stringify(profile.forwards[name]);
  const result = await forwards.testConnection(name, found.forwards);
  if (whyUnread === null) return { result, isApplied };
  return { result: withNote(result, `The test used the running settings. ${whyUnread}`), isApplied };
}

const withNote = (result: ConnectionTestResult, note: string): ConnectionTestResult =>
  result.kind === 'works'
    ? { ...result, warnings: [...result.warnings, note], isUnproven: true }
    : { ...result, todo: `${result.todo} ${note}`.trim() };
