/** Runs this server's steps of an apply, for one apply at a time. */
import { errorText, type Clock } from '../../base/index.ts';
import type { ConnectionTestResult } from '../../features/forwards/ports.ts';
import { withTimeout } from '../../ports/index.ts';
import {
  valueAt,
  allChanges,
  digestOf,
  isSecret,
  leavesOf,
  optionAt,
  profileErrors,
  profileKeys,
  profileOfSnapshot,
  settingChanges,
  type Profile,
} from '../../profile/index.ts';
import type { AppliedSettings } from './applied-settings.ts';
import type { ApplyDraft } from './apply-draft.ts';
import { applyError } from './apply-errors.ts';
import type { ApplySteps, ApplyTicket, CheckedPart, SettingsPreview } from './apply-steps.ts';
import { sharedKeys, type ApplyPart, type Inspection, type KeyState } from './apply-plan.ts';
import { LEVEL_KEY, NEW_DEFAULTS } from './last-release.ts';
import { plannedSockets } from './listen-check.ts';
import type { ProfileFile } from './profile-file.ts';
import type { ProfileCall } from './profile-thread.ts';
import { SaveError } from './save-error.ts';
import { secretsOf } from '../../io/tls-port/index.ts';

/** A reservation ends after this time, in case the request that ends it was lost. */
const RESERVED_MS = 60_000;
const TRY_MS_MAX = 10_000;
const EVENT_CHANGES_MAX = 20;

export type LocalApplyDeps = Readonly<{
  file: Pick<ProfileFile, ProfileCall>;
  settings: AppliedSettings;
  tryForward: (profile: Profile, name: string) => Promise<ConnectionTestResult>;
  /** Never rejects. `before`: the settings that were applied last. */
  preview: (before: Profile, next: Profile) => Promise<SettingsPreview>;
  isActive: () => boolean;
  /** Identifies the process of the other server; null while it is not connected. */
  peerId: () => string | null;
  record: (what: string, by: string) => void;
  /** The same text on both servers if they share a machine's ports. Absent if they certainly don't. */
  machine?: string | undefined;
  clock: Pick<Clock, 'now' | 'after'>;
}>;

type Reservation = ApplyTicket & {
  /** The process of the other server, if it has made the reservation. */
  readonly peerId: string | null;
  until: number;
  prepared?: Readonly<{ part: ApplyPart; draft: ApplyDraft }>;
  isWritten?: boolean;
};

export class LocalApply {
  readonly #deps: LocalApplyDeps;
  #reservation: Reservation | null = null;

  constructor(deps: LocalApplyDeps) {
    this.#deps = deps;
  }

  /** `caller`: the server that runs the apply. */
  steps(caller: 'self' | 'peer'): ApplySteps {
    return {
      inspect: () => this.#inspect(caller),
      draft: async (edits) => {
        const { file, settings } = this.#deps;
        // The text has secrets.
        const { bytes: _, store: __, ...draft } = await file.draft(edits, settings.now.running.profile);
        return draft;
      },
      check: (part) => this.#check(part, caller),
      prepare: (ticket, part) => this.#prepare(ticket, part, caller),
      write: (ticket) => this.#write(ticket),
      activate: (ticket) => this.#activate(ticket),
      finish: (ticket) => this.#finish(ticket),
      cancel: (ticket) => this.#cancel(ticket),
    };
  }

  /** Throws `SaveError` while an apply is in progress. */
  #refuseIfBusy(): void {
    const { clock, peerId } = this.#deps;
    const held = this.#reservation;
    if (held === null || clock.now() >= held.until) return;
    const isOrphaned = held.peerId !== null && held.peerId !== peerId() && held.until !== Infinity;
    if (!isOrphaned) throw applyError('LS_APPLY_BUSY', held.by);
  }

  async #inspect(caller: 'self' | 'peer'): Promise<Inspection> {
    const { file, settings } = this.#deps;
    const { path, hash, snapshot, origins } = await file.read();
    const { applied } = settings.now;
    const shared = new Set(sharedKeys());
    const unshared = profileKeys().filter((key) => !settings.canShare(key, snapshot));
    const known = profileKeys().filter((key) => caller === 'self' || !unshared.includes(key));
    const keys = known.map((key): [string, KeyState] => {
      const [leaves, history] = [leavesOf(snapshot, key), settings.history.of(key.key)];
      // Even the digest of a secret stays here, unless the other server must have it.
      const isHidden = isSecret(key.option) && !shared.has(key);
      return [
        key.key,
        {
          file: isHidden ? '' : digestOf(key, leaves),
          applied: isHidden ? '' : digestOf(key, leavesOf(applied, key)),
          history,
          isEdited: settingChanges(key, applied, snapshot).length > 0,
          hasNewDefault: NEW_DEFAULTS.includes(key.key) && valueAt(snapshot.written, key.path) === undefined,
          origin: origins[key.key],
          leaves: isHidden ? undefined : leaves,
        },
      ];
    });
    // The last release gives some keys only to a server that has a level. With its own, it finds no difference.
    const { peerLevel: level } = settings;
    if (level !== undefined)
      keys.push([LEVEL_KEY, { file: level, applied: level, history: { agreed: [] }, isEdited: false }]);
    const [running, written] = [applied.profile.pair, snapshot.profile.pair];
    const secrets =
      caller === 'peer' && settings.hasOlderPeer
        ? undefined
        : { running: secretsOf(() => running), file: secretsOf(() => written) };
    return {
      secrets,
      file: path,
      hash,
      keys: Object.fromEntries(keys),
      unshared: unshared.map(({ key }) => key),
    };
  }

  async #check(part: ApplyPart, caller: 'self' | 'peer'): Promise<CheckedPart> {
    const { file, settings } = this.#deps;
    const draft = await file.draftApply(settings.now, part);
    const profile = profileOfSnapshot(draft.applied);
    const tries = Object.keys(profile.forwards)
      .filter((name) => profile.forwards[name]?.enabled)
      .filter((name) => draft.changes.some(({ path }) => path[0] === 'forwards' && path[1] === name))
      .map((name) => this.#forwardWarnings(profile, name));
    const checked = await this.#checkedPart(draft, caller);
    // The last release shows only the warnings.
    const { warnings = [], effects = [] } =
      caller === 'peer' && settings.hasOlderPeer ? (checked.preview ?? {}) : {};
    return {
      ...checked,
      warnings: [...draft.warnings, ...(await Promise.all(tries)).flat(), ...warnings, ...effects],
    };
  }

  async #forwardWarnings(profile: Profile, name: string): Promise<string[]> {
    const found = await withTimeout(this.#deps.clock, TRY_MS_MAX, this.#deps.tryForward(profile, name));
    if (found?.kind === 'works') return found.warnings.map((text) => `forward ${name}: ${text}`);
    const { why, todo } = found ?? { why: `no response within ${TRY_MS_MAX / 1000} s`, todo: '' };
    return [`forward ${name} does not work from there: ${why}${todo === '' ? '' : `. ${todo}`}`];
  }

  async #prepare(ticket: ApplyTicket, part: ApplyPart, caller: 'self' | 'peer'): Promise<CheckedPart> {
    const { file, settings, clock } = this.#deps;
    this.#refuseIfBusy();
    const peerId = caller === 'peer' ? this.#deps.peerId() : null;
    const held: Reservation = { ...ticket, peerId, until: clock.now() + RESERVED_MS };
    this.#reservation = held;
    const draft = await file.draftApply(settings.now, part);
    held.prepared = { part, draft };
    return this.#checkedPart(draft, caller);
  }

  async #checkedPart(
    { changes, warnings, running, applied, file }: ApplyDraft,
    caller: 'self' | 'peer',
  ): Promise<CheckedPart> {
    const { machine, settings, isActive } = this.#deps;
    const needsRestart = allChanges(running, applied).length > 0;
    const ports =
      machine === undefined ? undefined : { machine, sockets: plannedSockets(file.profile, running.profile) };
    if (caller === 'peer' && !isActive()) return { changes, warnings, needsRestart, ports };
    const preview =
      changes.length === 0
        ? { effects: [], warnings: [], delays: [] }
        : await this.#deps.preview(profileOfSnapshot(settings.now.applied), profileOfSnapshot(applied));
    return { changes, warnings, needsRestart, ports, preview };
  }

  async #write(ticket: ApplyTicket): Promise<void> {
    const { held, part, draft } = this.#prepared(ticket);
    if (draft.bytes === null) return;
    held.isWritten = true;
    await this.#deps.file.write(part.hash, draft.bytes, draft.file.profile.store.path);
  }

  async #activate(ticket: ApplyTicket): Promise<void> {
    const { settings, record, clock } = this.#deps;
    const { held, part, draft } = this.#prepared(ticket);
    held.isWritten = false;
    // A service may take long to stop.
    held.until = Infinity;
    try {
      if (draft.changes.length > 0)
        record(`${part.edits === undefined ? 'apply: ' : ''}${eventText(draft)}`, ticket.by);
      await settings.activate(draft);
    } finally {
      held.until = clock.now() + RESERVED_MS;
    }
  }

  async #finish(ticket: ApplyTicket): Promise<readonly string[]> {
    const { file, settings } = this.#deps;
    const { part } = this.#prepared(ticket);
    this.#reservation = null;
    await settings.compare();
    const note = "the copy of the other server's profile on this machine";
    return file.copyLeaves(part.copy).then(
      (keys) =>
        keys.length === 0
          ? []
          : [
              `${note} has other values for ${keys.join(', ')}. No server reads it; copy the file here to update it`,
            ],
      (error: unknown) => [`${note} was not updated: ${errorText(error)}`],
    );
  }

  async #cancel({ id }: ApplyTicket): Promise<void> {
    const held = this.#reservation;
    if (held?.id !== id) return;
    this.#reservation = null;
    if (held.isWritten === true) await this.#deps.file.takeBack(held.prepared?.part.hash ?? '');
  }

  #prepared({ id }: ApplyTicket): Readonly<{ held: Reservation; part: ApplyPart; draft: ApplyDraft }> {
    const held = this.#reservation;
    if (held?.id === id && held.prepared !== undefined) return { held, ...held.prepared };
    throw new SaveError('LS_PROFILE_CHANGED', profileErrors.LS_PROFILE_CHANGED('the profile'));
  }
}

/** Operators of every role read events, so a value is shown only if it is a limit, a time or the like. */
function eventText({ changes }: ApplyDraft): string {
  const texts = changes.slice(0, EVENT_CHANGES_MAX).map(({ path, kind, before, after }) => {
    const key = path.join('.');
    return optionAt(key)?.isChangeable === true && kind === 'changed'
      ? `${key}: ${before} → ${after}`
      : `${key} ${kind}`;
  });
  const more = changes.length - texts.length;
  return `${texts.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
