/** Opens the parts with which a running server applies changes of its profile, and watches its file. */
import { LAST_RELEASE, otherServer, type Clock, type Random } from '../../base/index.ts';
import { serves } from '../../core/pair/index.ts';
import { stat } from '../../io/side-process/index.ts';
import type { PeerRpc } from '../../ports/index.ts';
import {
  serviceStopMsMax,
  type RunningProfile,
  type Profile,
  type SecretFault,
} from '../../profile/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import type { ProfileReport } from '../../reports/index.ts';
import { AppliedSettings, type SharedDigests } from './applied-settings.ts';
import { applyPair, type ApplyRequest, type ApplyPair } from './apply-pair.ts';
import { PeerMissingError, type ApplySteps } from './apply-steps.ts';
import { editPair, type EditRequest, type EditResult } from './edit-pair.ts';
import { LocalApply, type LocalApplyDeps } from './local-apply.ts';
import { refusalFromError, SaveError } from './save-error.ts';
import { SettingsHistory, type HistoryFile } from './settings-history.ts';
import { SecretMonitor } from './secret-monitor.ts';

const APPLY_SUBJECT = 'apply';
const DIGESTS_SUBJECT = 'settings';
const WATCH_MS = 1_000;
const RECHECK_MS = 30_000;
/** Each step checks a whole profile several times, or tries forwards. */
const STEP_MS_MAX = 30_000;

export type SettingsDeps = Pick<LocalApplyDeps, 'file' | 'tryForward' | 'preview' | 'record' | 'machine'> &
  Pick<ApplyPair, 'setWitnessKeys'> &
  Readonly<{
    secretFaults: (profile: Profile) => Promise<readonly SecretFault[]>;
    running: RunningProfile;
    pair: Pick<ServerCore['pair'], 'state' | 'peerHello' | 'peerRelease'>;
    rpc: PeerRpc;
    historyFile: HistoryFile;
    onPending?: (() => void) | undefined;
    /** Returns true if the file may have changed since the last call. */
    hasFileChanged: () => Promise<boolean>;
    clock: Clock;
    random: Pick<Random, 'id'>;
  }>;

export type OpenSettings = Readonly<{
  apply: (request: Omit<ApplyRequest, 'id'>) => ReturnType<typeof applyPair>;
  edit: (request: EditRequest, by: string) => Promise<EditResult>;
  /** The steps of each server while the other one has the last release, and is connected; otherwise null. */
  stepsWithLastRelease: () => ApplyPair['steps'] | null;
  report: () => ProfileReport | null;
  differs: AppliedSettings['differs'];
  next: () => AppliedSettings['next'];
  close: () => void;
}>;

type StepRequest = Readonly<{ step: keyof ApplySteps; args: readonly unknown[] }>;
type StepResponse = Readonly<{ kind: 'done'; value: unknown }> | ReturnType<typeof refusalFromError>;

export function openSettings(deps: SettingsDeps): OpenSettings {
  const { running, file, pair, rpc, clock, random } = deps;
  const me = running.current.server;
  const peerId = (): string | null => pair.peerHello?.incarnation ?? null;
  const settings = new AppliedSettings({
    running,
    peerId,
    hasOlderPeer: () => pair.peerRelease?.program === LAST_RELEASE,
    history: new SettingsHistory(deps.historyFile),
    onPending: deps.onPending,
    read: async () => (await file.read(running.current)).snapshot,
    exchange: async (own) => {
      const response = await rpc.request(DIGESTS_SUBJECT, own);
      return response.kind === 'answered' ? (response.value as SharedDigests) : null; // Sent by the other server.
    },
  });
  const isActive = (): boolean => serves(pair.state);
  const local = new LocalApply({ ...deps, settings, peerId, isActive });
  const secrets = new SecretMonitor({ ...deps, history: settings.history });
  const confidential = { isConfidential: true };
  // Both requests are sent by the other server.
  rpc.handle(
    DIGESTS_SUBJECT,
    (body) => Promise.resolve(settings.receive(body as SharedDigests)),
    confidential,
  );
  rpc.handle(APPLY_SUBJECT, (body) => runStep(local.steps('peer'), body as StepRequest), confidential);
  const both: ApplyPair = {
    me,
    setWitnessKeys: deps.setWitnessKeys,
    active: () => (isActive() ? me : otherServer(me)),
    hasOlderPeer: () => settings.hasOlderPeer,
    // Both server names are present.
    steps: { [me]: local.steps('self'), [otherServer(me)]: peerSteps(deps) } as ApplyPair['steps'],
  };
  let readAt = clock.now();
  const stops = [
    repeat(clock, () => settings.compare()),
    repeat(clock, async () => {
      const isDue = settings.hasFileError && clock.now() - readAt >= RECHECK_MS;
      const hasChanged = await deps.hasFileChanged();
      await secrets.check(hasChanged);
      if (!hasChanged && !isDue) return;
      readAt = clock.now();
      await settings.readFile();
    }),
  ];
  return {
    apply: (request) => applyPair(both, { ...request, id: random.id() }),
    edit: (request, by) => editPair(both, request, { id: random.id(), by }),
    stepsWithLastRelease: () => (settings.hasOlderPeer && peerId() !== null ? both.steps : null),
    report: () => secrets.addTo(settings.report()),
    differs: (key) => settings.differs(key),
    next: () => settings.next,
    close: () => stops.forEach((stop) => stop()),
  };
}

/** Waits for each run before the next, so that calls don't pile up while a disk hangs. Returns a function to stop. */
function repeat(clock: Clock, run: () => Promise<void>): () => void {
  let isStopped = false;
  const next = (): void => {
    if (!isStopped) cancel = clock.after(WATCH_MS, () => void run().then(next));
  };
  let cancel = (): void => undefined;
  next();
  return () => {
    isStopped = true;
    cancel();
  };
}

/** Returns `hasFileChanged` for a file that this process has read at its start. The side process makes the calls. */
export function fileWatcher(path: string): () => Promise<boolean> {
  let last: string | null = null;
  return async () => {
    const found = await stat(path).catch(() => null);
    const [before, now] = [last, [found?.ino, found?.size, found?.mtimeMs, found?.ctimeMs].join()];
    last = now;
    // Most servers never need the thread that reads the file.
    return before === null ? (found?.ctimeMs ?? Infinity) >= performance.timeOrigin : before !== now;
  };
}

async function runStep(steps: ApplySteps, { step, args }: StepRequest): Promise<StepResponse> {
  const run = steps[step] as (...all: readonly unknown[]) => Promise<unknown>; // `peerSteps` has the same types.
  return run(...args).then((value) => ({ kind: 'done', value }), refusalFromError);
}

function peerSteps({ rpc, running }: SettingsDeps): ApplySteps {
  const call = async (step: keyof ApplySteps, args: readonly unknown[]): Promise<unknown> => {
    const timeoutMs = STEP_MS_MAX + (step === 'activate' ? serviceStopMsMax(running.current.services) : 0);
    const response = await rpc.request(APPLY_SUBJECT, { step, args } satisfies StepRequest, timeoutMs);
    if (response.kind !== 'answered') throw new PeerMissingError(response.why);
    const result = response.value as StepResponse; // Sent by `runStep`.
    if (result.kind !== 'done') throw new SaveError(result.code, result.why);
    return result.value;
  };
  const remote = <S extends keyof ApplySteps>(step: S): ApplySteps[S] =>
    ((...args: readonly unknown[]) => call(step, args)) as ApplySteps[S]; // The other server has the same types.
  return {
    inspect: remote('inspect'),
    draft: remote('draft'),
    check: remote('check'),
    prepare: remote('prepare'),
    write: remote('write'),
    activate: remote('activate'),
    finish: remote('finish'),
    cancel: remote('cancel'),
  };
}
