/**
 * A note about unsaved changes: their errors and warnings, a review before saving, and conflicts with what others have saved
 * meanwhile.
 */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { SERVERS } from '../../../base/index.ts';
import { get } from '../../api.ts';
import { Button, Dialog } from '../../components/index.ts';
import { whyForbidden } from '../../session.ts';
import { localDateText } from '../../format.ts';
import { CHECKING, PreviewNote, previewOf, type Preview } from '../change-preview.tsx';
import {
  discardEdits,
  edits,
  editIssues,
  editWarnings,
  lastSave,
  processes,
  isChecking,
  leftToDo,
  loadProfiles,
  needsRestart,
  profiles,
  savedValue,
  savedWarnings,
  sendEdits,
  warningsIn,
  type SettingEdit,
} from './edits.ts';
import { ProfileFiles } from './files.tsx';

type ConflictingEdit = Readonly<{ edit: SettingEdit; theirs: string }>;
type Conflict = Readonly<{ at: number; who: string; conflicting: readonly ConflictingEdit[] }>;

export function UnsavedNote(): JSX.Element {
  const isReviewing = useSignal(false);
  const conflict = useSignal<Conflict | null>(null);
  const now = conflict.value;
  const count = edits.value.length;
  const wrong = [...editIssues.value].filter(([key]) => key !== '').map(([key]) => key);
  const general = editIssues.value.get('');
  const why =
    whyForbidden('decide') ??
    (editIssues.value.size > 0 ? 'Correct the errors first' : isChecking.value ? 'Checking …' : null);

  /** Returns null once the values are saved, or if another operator saved first, which the next dialog handles. */
  const save = async (): Promise<string | null> => {
    const before = profiles.value;
    const found = await sendEdits(false);
    if (found.kind === 'done') {
      await loadProfiles();
      // Some warnings are given only while a value is saved.
      const once = warningsIn(found.faults.map(({ fault }) => fault))
        .filter(({ text }) => !savedWarnings.value.some((saved) => saved.text === text))
        .map(({ text }) => `${text}.`);
      leftToDo.value = [...once, ...found.notes];
      discardEdits();
      // A server of the last release reports no outcomes.
      const outcomes = 'outcomes' in found ? found.outcomes : [];
      lastSave.value = { texts: outcomes.map(({ text }) => text), processes: processes.value };
      return null;
    }
    if (found.code !== 'LS_PROFILE_CHANGED') return found.why;
    await loadProfiles();
    const conflicting = edits.value.flatMap((edit) => {
      const [previous, theirs] = [savedValue(edit.key, edit.place, before), savedValue(edit.key, edit.place)];
      return previous === theirs || theirs === edit.value ? [] : [{ edit, theirs }];
    });
    conflict.value = { at: Date.now(), who: await lastSaved(), conflicting };
    return null;
  };
  return (
    <section class={`note ${editIssues.value.size > 0 ? 'bad' : 'care'}`}>
      <div role="status">
        <b>
          {count === 1 ? '1 change is not saved' : `${count} changes are not saved`}
          {wrong.length > 0 ? '. To correct: ' : '.'}
        </b>
        {wrong.map((key, n) => (
          <>
            {n === 0 ? '' : ', '}
            <a href="#settings" onClick={(event) => focus(event, key)}>
              {key}
            </a>
          </>
        ))}
        {general === undefined ? null : ` ${general}`}
        {editWarnings.value.length === 0
          ? null
          : ` Read the ${editWarnings.value.length === 1 ? 'warning' : 'warnings'} before you save.`}
      </div>
      <div class="bar">
        <Button why={why} press={() => (isReviewing.value = true)}>
          Review and save …
        </Button>
        <Button press={() => discardEdits()}>Discard</Button>
      </div>
      {isReviewing.value ? <ReviewDialog save={save} close={() => (isReviewing.value = false)} /> : null}
      {now === null || isReviewing.value ? null : (
        <ConflictDialog
          key={now.at}
          conflict={now}
          save={save}
          // Another operator may have saved first again, which needs a new dialog.
          close={() => (conflict.value = conflict.value === now ? null : conflict.value)}
        />
      )}
    </section>
  );
}

function focus(event: Event, key: string): void {
  event.preventDefault();
  document.querySelector<HTMLElement>(`[id$=${CSS.escape(` ${key}`)}]`)?.focus();
}

const title = (count: number): string => (count === 1 ? 'Save 1 setting' : `Save ${count} settings`);
const scopeText = ({ place: scope }: SettingEdit): string =>
  scope === 'both' ? 'both servers' : `the ${scope}`;
const valueText = (value: string): string => (value === '' ? 'empty' : value);

type SaveDialogProps = Readonly<{ save: () => Promise<string | null>; close: () => void }>;

/** Returns null until the servers have said what the edits would do now. */
function usePreview(): Preview | null {
  const preview = useSignal<Preview | null>(null);
  useEffect(() => void previewOf(sendEdits(true)).then((found) => (preview.value = found)), [preview]);
  return preview.value;
}

function ReviewDialog({ save, close }: SaveDialogProps): JSX.Element {
  const preview = usePreview();
  // Fixed when the dialog opens, and unchanged even while the values are being saved.
  const { value: reviewed } = useSignal(
    edits.value.map((edit) => ({ edit, was: savedValue(edit.key, edit.place) })),
  );
  return (
    <Dialog
      title={`${title(reviewed.length)}?`}
      act={title(reviewed.length)}
      why={preview === null ? CHECKING : null}
      run={save}
      close={close}
    >
      {reviewed.map(({ edit, was }) => (
        <div key={`${edit.place} ${edit.key}`}>
          <code>{edit.key}</code>
          <p>
            <b>{valueText(edit.value)}</b> for {scopeText(edit)}. It was {valueText(was)}.{' '}
            {needsRestart(edit.key)
              ? 'It takes effect after a restart.'
              : 'It takes effect without a restart.'}
          </p>
        </div>
      ))}
      {editWarnings.value
        .filter(({ text }) => !preview?.warnings.some((one) => one.endsWith(text)))
        .map(({ text }) => (
          <p key={text} class="warning">
            Warning: {text}.
          </p>
        ))}
      <PreviewNote preview={preview} />
      <p>The profiles are in these files:</p>
      <ProfileFiles servers={SERVERS} />
    </Dialog>
  );
}

/** After another operator has saved, asks which value to keep for each setting that both have changed. */
function ConflictDialog({
  conflict: { who, conflicting },
  save,
  close,
}: SaveDialogProps & Readonly<{ conflict: Conflict }>): JSX.Element {
  const mine = useSignal<ReadonlyMap<SettingEdit, boolean>>(new Map());
  const others = edits.value.filter((one) => !conflicting.some(({ edit }) => edit === one));
  const isChosen = conflicting.every(({ edit }) => mine.value.has(edit));
  const choose = (edit: SettingEdit, isMine: boolean): void =>
    void (mine.value = new Map([...mine.value, [edit, isMine]]));
  const run = async (): Promise<string | null> => {
    discardEdits(conflicting.filter(({ edit }) => mine.value.get(edit) === false).map(({ edit }) => edit));
    return edits.value.length === 0 ? null : save();
  };
  return (
    <Dialog
      title={
        conflicting.length === 0
          ? 'Not saved yet: other settings have changed'
          : `Not saved yet: somebody else has changed ${conflicting.length} of them`
      }
      act={title(others.length + conflicting.length)}
      why={isChosen ? null : 'Choose a value first'}
      run={run}
      close={close}
    >
      <p>{who}</p>
      {conflicting.map(({ edit, theirs }) => (
        <fieldset key={`${edit.place} ${edit.key}`}>
          <legend>
            <code>{edit.key}</code>
          </legend>
          {[true, false].map((isMine) => (
            <label key={String(isMine)} class="choice">
              <input
                type="radio"
                name={`${edit.place} ${edit.key}`}
                checked={mine.value.get(edit) === isMine}
                onChange={() => choose(edit, isMine)}
              />
              <span>
                <b>{valueText(isMine ? edit.value : theirs)}</b>,{' '}
                {isMine ? 'as you typed' : 'as it is saved now'}
              </span>
            </label>
          ))}
        </fieldset>
      ))}
      {others.map((edit) => (
        <div key={`${edit.place} ${edit.key}`}>
          <code>{edit.key}</code>
          <p>
            <b>{valueText(edit.value)}</b>, as you typed. It is {valueText(savedValue(edit.key, edit.place))}{' '}
            now.
          </p>
        </div>
      ))}
    </Dialog>
  );
}

/** Shows who saved last, according to the event logs. Editing the file by hand records no event. */
async function lastSaved(): Promise<string> {
  const logs = await Promise.all(SERVERS.map((on) => get('/events', { on, bytes: 50_000 }).catch(() => '')));
  const saved = logs
    .flatMap((log) => String(log).split('\n'))
    .filter((line) => line.includes('"profile"'))
    .flatMap((line) => eventIn(line))
    .sort((a, b) => b.at - a.at)[0];
  return saved === undefined
    ? 'Somebody has changed the files since you opened this page.'
    : `${saved.by} last saved settings at ${localDateText(saved.at)}.`;
}

function eventIn(line: string): readonly Readonly<{ at: number; by: string }>[] {
  try {
    const { at, fields } = JSON.parse(line) as { at: number; fields: { order?: string; by?: string } };
    return fields.order === 'profile' ? [{ at, by: fields.by ?? 'Somebody' }] : [];
  } catch {
    // The first line may be cut.
    return [];
  }
}
