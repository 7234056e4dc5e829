/**
 * Checks the profile for a server of the last release that was told to restart from another machine or the web console.
 * That server accepts its own profile, and asks the installed program only whether it could start.
 */
import { validateProfile, type ProfileRequest } from '../../profile/index.ts';
import { ServerRefusal } from '../errors.ts';
import { startedProfile } from '../started-profile.ts';

/** The server does not pass its `--profile` and `--set` on, so other errors of the file say nothing about its start. */
export async function refuseUnsafeUpgrade(request: ProfileRequest): Promise<void> {
  const running = await startedProfile({ ...request, purpose: 'look' });
  const { upgradeStageOf } = await import('../../server/index.ts');
  if (running === null || (await upgradeStageOf(running.store.path)) !== 'upgrading') return;
  const { issues } = await validateProfile(request);
  const missing = issues.find(({ code }) => code === 'LS_PROFILE_ANONYMOUS');
  if (missing !== undefined)
    throw new ServerRefusal({ code: missing.code, why: `${missing.where}: ${missing.text}` });
}
