/** Changes settings in both files on this machine, while neither server is running. */
import { SERVERS, type ServerName } from '../../base/index.ts';
import type { ProfileDraft } from '../../profile/index.ts';
import { applyError } from './apply-errors.ts';
import type { ApplyPart } from './apply-plan.ts';
import type { CheckedPart } from './apply-steps.ts';
import { editPair, type EditResult, type EditSteps, type PairEdit } from './edit-pair.ts';
import type { ProfileFile } from './profile-file.ts';

type StoppedFile = Pick<ProfileFile, 'draft' | 'write' | 'takeBack'>;

export async function editStoppedPair(
  files: Readonly<Record<ServerName, StoppedFile>>,
  changes: readonly PairEdit[],
): Promise<EditResult> {
  const steps = { primary: stoppedSteps(files.primary), secondary: stoppedSteps(files.secondary) };
  const [primary, secondary] = await Promise.all(SERVERS.map(async (on) => (await files[on].draft([])).hash));
  const result = await editPair(
    { me: 'primary', active: () => 'primary', steps },
    { changes, hashes: { primary, secondary } },
    { id: '', by: '' },
  );
  if (result.kind !== 'done') return result;
  return {
    ...result,
    isApplied: false,
    notes: [
      'Neither server is running, so the files on this machine were changed. If the other server has a machine of its own, copy them there.',
    ],
    warnings: result.faults.map(({ on, fault }) => `${on}: ${fault.where}: ${fault.text}`),
    outcomes: SERVERS.map((server) => ({
      server,
      state: 'stopped',
      text: `The ${server} is stopped, and reads its file at its next start.`,
    })),
  };
}

/** A stopped server has nothing to take into effect, and the other file on this machine is no copy. */
function stoppedSteps(file: StoppedFile): EditSteps {
  let prepared: ProfileDraft | null = null;
  const check = async ({ hash, edits = [] }: ApplyPart): Promise<CheckedPart> => {
    prepared = edits.length === 0 ? null : await file.draft(edits);
    if (prepared !== null && prepared.hash !== hash) throw applyError('LS_APPLY_CHANGED');
    return { changes: [], warnings: [], needsRestart: false };
  };
  return {
    draft: (edits) => file.draft(edits),
    check,
    prepare: (_, part) => check(part),
    write: async () => {
      if (prepared !== null) await file.write(prepared.hash, prepared.bytes, prepared.store);
    },
    activate: () => Promise.resolve(),
    finish: () => Promise.resolve([]),
    cancel: async () => {
      if (prepared !== null) await file.takeBack(prepared.hash);
    },
  };
}
