/** The settings of both servers, grouped by task. A value that must match has one field across both columns. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { pluralText, SERVERS, type ServerName } from '../../base/index.ts';
import { Button, SearchField, Select, Card, PageTitle } from '../components/index.ts';
import { whyForbidden } from '../session.ts';
import { isStale, latestPair, route } from '../state.ts';
import { asSentence } from '../format.ts';
import {
  edits,
  editIssues,
  lastSave,
  processes,
  keepLoading,
  leftToDo,
  loadProfiles,
  profiles,
  settingAt,
  shownValue,
  loadErrors,
  savedWarnings,
  waitsFor,
  warningsAt,
  type WebSetting,
} from './settings/edits.ts';
import { ApplyNote } from './settings/apply-note.tsx';
import { ProfileFiles } from './settings/files.tsx';
import { groupOf, isEveryday, SETTING_GROUPS, type SettingGroup } from './settings/groups.ts';
import { MismatchNote } from './settings/mismatch-note.tsx';
import { OptionRow } from './settings/option.tsx';
import { RestartNote } from './settings/restart-note.tsx';
import { UnsavedNote } from './settings/unsaved-note.tsx';

const SAVED_NOTE_MS = 60_000;

const SHOWN = {
  everyday: 'everyday settings',
  changed: 'changed from the defaults',
  all: 'all settings',
} as const;
type Shown = keyof typeof SHOWN;

export function SettingsPage(): JSX.Element {
  const search = useSignal('');
  const shown = useSignal<Shown>('everyday');
  // A restarted server runs with new values.
  useEffect(keepLoading, [processes.value]);
  // So does one whose file was edited or applied. While the user types, the next save must find that as a conflict.
  const reports = JSON.stringify(SERVERS.map((server) => latestPair.value?.[server]?.profile));
  const loadedReports = useRef(reports);
  useEffect(() => {
    if (reports !== loadedReports.current && edits.peek().length === 0) void loadProfiles();
    loadedReports.current = reports;
  }, [reports]);

  const all = settings();
  const chosen = SETTING_GROUPS.find(({ name }) => route.value === `settings/${name}`);
  const found = all.filter((setting) => isShown(setting, search.value, chosen ?? shown.value));
  const hidden = search.value.trim() === '' ? all.length - found.length : 0;
  const show = (which: Shown): void => {
    shown.value = which;
    if (chosen !== undefined) location.hash = 'settings';
  };
  return (
    <>
      <PageTitle
        title="Settings"
        aside={whyForbidden('decide') === null ? 'of both servers' : `Read only. ${whyForbidden('decide')}`}
      >
        <SearchField
          name={all.length === 0 ? 'Search settings' : `Search ${all.length} settings`}
          value={search.value}
          set={(value) => (search.value = value)}
        />
        <Select<string>
          name="Which settings"
          value={chosen?.name ?? shown.value}
          choices={{
            ...SHOWN,
            ...Object.fromEntries(SETTING_GROUPS.map(({ name, title }) => [name, title])),
          }}
          set={(value) => (isShownChoice(value) ? show(value) : (location.hash = `settings/${value}`))}
        />
      </PageTitle>
      <MismatchNote />
      {edits.value.length > 0 ? <UnsavedNote /> : <RestartNote />}
      <SavedNote />
      <ApplyNote />
      <LeftToDo />
      {SERVERS.map((server) => (
        <FileNote key={server} server={server} />
      ))}
      <WarningsNote />
      {SETTING_GROUPS.map((group) => (
        <GroupCard key={group.name} group={group} all={all} found={found} canShowMore={hidden > 0} />
      ))}
      {found.length > 0 ? null : (
        <p class="soft">{all.length === 0 ? 'Waiting for the servers …' : 'No setting matches.'}</p>
      )}
      {all.length === 0 ? null : (
        <Card title="Files">
          <ProfileFiles servers={SERVERS} />
          {hidden === 0 ? null : (
            <div class="bar more">
              <span class="soft">They have {pluralText(hidden, 'more setting')}.</span>
              <Button press={() => show('all')}>Show all settings</Button>
            </div>
          )}
        </Card>
      )}
    </>
  );
}

const isShownChoice = (value: string): value is Shown => value in SHOWN;

/** A search covers all settings. */
function isShown(
  { key, meaning, whyFixed }: WebSetting,
  search: string,
  which: Shown | SettingGroup,
): boolean {
  // A setting that is being edited stays in place.
  if (editIssues.value.has(key) || edits.value.some((edit) => edit.key === key)) return true;
  if (search.trim() !== '') {
    const text = `${key} ${meaning} ${groupOf(key)?.title ?? ''}`.toLowerCase();
    return search
      .toLowerCase()
      .split(/\s+/)
      .every((term) => text.includes(term));
  }
  if (typeof which !== 'string') return groupOf(key) === which;
  if (which === 'all' || isWaiting(key) || warningsAt(key).length > 0) return true;
  if (which === 'changed') return !isUsual(key);
  return isEveryday(key, (other) => shownValue(other, 'both')) || (whyFixed === null && !isUsual(key));
}

type GroupProps = Readonly<{
  group: SettingGroup;
  all: readonly WebSetting[];
  found: readonly WebSetting[];
  canShowMore: boolean;
}>;

function GroupCard({ group, all, found, canShowMore }: GroupProps): JSX.Element | null {
  const [own = [], rows = []] = [all, found].map((some) => some.filter(({ key }) => groupOf(key) === group));
  if (rows.length === 0) return null;
  const more =
    canShowMore && rows.length < own.length ? (
      <a href={`#settings/${group.name}`} aria-label={`all ${own.length} settings: ${group.title}`}>
        all {own.length} settings
      </a>
    ) : null;
  return (
    <Card title={group.title} aside={more}>
      <ColumnHeadings />
      {rows.map((setting) => (
        <OptionRow key={setting.key} setting={setting} />
      ))}
    </Card>
  );
}

const ColumnHeadings = (): JSX.Element => (
  <div class="option heads">
    <span>setting</span>
    <div class="values">
      {SERVERS.map((server) => (
        <span key={server}>
          {server}, {latestPair.value?.[server]?.host ?? 'not responding'}
        </span>
      ))}
    </div>
  </div>
);

/** Ends when a server stops or starts, when the user leaves the page, and after a while. */
function SavedNote(): JSX.Element | null {
  const saved = lastSave.value;
  useEffect(() => () => void (lastSave.value = null), []);
  useEffect(() => {
    const timer = setTimeout(() => (lastSave.value = null), SAVED_NOTE_MS);
    return () => clearTimeout(timer);
  }, [saved]);
  if (saved === null || saved.processes !== processes.value || isStale.value) return null;
  return (
    <section class="note dim">
      <div role="status">
        <b>Saved.</b>
        {saved.texts.map((text) => (
          <p key={text}>{text}</p>
        ))}
      </div>
    </section>
  );
}

function LeftToDo(): JSX.Element | null {
  if (leftToDo.value.length === 0) return null;
  return (
    <section class="note care">
      <div role="status">
        <b>The settings are saved, but something is left to do.</b> {leftToDo.value.join(' ')}
      </div>
      <div class="bar">
        <Button press={() => (leftToDo.value = [])}>Done</Button>
      </div>
    </section>
  );
}

/** The file can't be read, or it was edited by hand and the server would not start with it. */
function FileNote({ server }: Readonly<{ server: ServerName }>): JSX.Element | null {
  const why = loadErrors.value[server];
  if (why !== undefined)
    return (
      <section class="note care">
        <div role="status">
          <b>The settings of the {server} can't be shown.</b> {asSentence(why)}
        </div>
      </section>
    );
  const wrong = profiles.value[server]?.faults.filter(({ isWarning }) => isWarning !== true) ?? [];
  if (wrong.length === 0) return null;
  return (
    <section class="note bad">
      <div role="status">
        <b>The {server} would not start again with its profile.</b> Correct the file:{' '}
        {wrong.map(({ where, text }) => `${where}: ${text}`).join('; ')}
      </div>
    </section>
  );
}

/** What the servers warn of in their files. They run despite it. */
function WarningsNote(): JSX.Element | null {
  if (savedWarnings.value.length === 0) return null;
  return (
    <section class="note care">
      <div role="status">
        <b>The saved settings have {pluralText(savedWarnings.value.length, 'warning')}.</b>
        {savedWarnings.value.map(({ text }) => (
          <p key={text}>{text}</p>
        ))}
      </div>
    </section>
  );
}

/** The settings of both servers, in the order of the profile. A named listener may exist on only one of them. */
function settings(): readonly WebSetting[] {
  const found = new Map<string, WebSetting>();
  for (const server of SERVERS)
    for (const setting of profiles.value[server]?.settings ?? [])
      if (!found.has(setting.key)) found.set(setting.key, setting);
  return [...found.values()];
}

const isUsual = (key: string): boolean =>
  SERVERS.every((server) => settingAt(profiles.value, server, key)?.isUsual !== false);

const isWaiting = (key: string): boolean => SERVERS.some((server) => waitsFor(server, key) !== null);
