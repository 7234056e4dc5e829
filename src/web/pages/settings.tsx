/** The settings of both servers. A value that must match has one field across both columns. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { SERVERS, type ServerName } from '../../base/index.ts';
import { Button, SearchField, Select, Card, PageTitle } from '../components/index.ts';
import { whyForbidden } from '../session.ts';
import { latestPair } from '../state.ts';
import { asSentence } from '../format.ts';
import {
  edits,
  editIssues,
  keepLoading,
  leftToDo,
  profiles,
  settingAt,
  loadErrors,
  type WebSetting,
} from './settings/edits.ts';
import { ProfileFiles } from './settings/files.tsx';
import { MismatchNote } from './settings/mismatch-note.tsx';
import { OptionRow } from './settings/option.tsx';
import { RestartNote } from './settings/restart-note.tsx';
import { UnsavedNote } from './settings/unsaved-note.tsx';

const SHOWN = { changed: 'changed from the defaults', all: 'all settings' } as const;

export function SettingsPage(): JSX.Element {
  const search = useSignal('');
  const shown = useSignal<keyof typeof SHOWN>('changed');
  // A restarted server runs with new values.
  const processes = SERVERS.map((server) => latestPair.value?.[server]?.pid ?? '').join(' ');
  useEffect(keepLoading, [processes]);

  const role = whyForbidden('decide');
  const all = settings();
  const searchTerms = search.value.toLowerCase().split(/\s+/);
  const isShown = (setting: WebSetting): boolean => {
    // A setting that is being edited stays in place.
    if (editIssues.value.has(setting.key) || edits.value.some(({ key }) => key === setting.key)) return true;
    if (search.value.trim() === '') return shown.value === 'all' || !isUsual(setting.key);
    const text = `${setting.key} ${setting.meaning}`.toLowerCase();
    return searchTerms.every((term) => text.includes(term));
  };
  const found = all.filter(isShown);
  const hidden = search.value.trim() === '' ? all.length - found.length : 0;
  return (
    <>
      <PageTitle title="Settings" aside="of both servers">
        <SearchField
          name={all.length === 0 ? 'Search settings' : `Search ${all.length} settings`}
          value={search.value}
          set={(value) => (search.value = value)}
        />
        <Select
          name="Which settings"
          value={shown.value}
          choices={SHOWN}
          set={(value) => (shown.value = value)}
        />
      </PageTitle>
      <MismatchNote />
      {edits.value.length > 0 ? <UnsavedNote /> : <RestartNote />}
      <LeftToDo />
      {SERVERS.map((server) => (
        <FileNote key={server} server={server} />
      ))}
      <Card {...(role === null ? {} : { title: 'Read only', aside: role })}>
        <ColumnHeadings />
        {found.filter(isOpen).map((setting) => (
          <OptionRow key={setting.key} setting={setting} />
        ))}
        {found.some(isOpen) ? null : (
          <p class="soft">
            {all.length === 0
              ? 'Waiting for the servers …'
              : 'There are no settings that can be changed here.'}
          </p>
        )}
        {hidden === 0 ? null : (
          <div class="bar">
            <span class="soft">{hidden} more settings have their default values.</span>
            <Button press={() => (shown.value = 'all')}>Show all settings</Button>
          </div>
        )}
      </Card>
      {found.every(isOpen) ? null : (
        <Card title="To change these, edit the files">
          <ProfileFiles servers={SERVERS} />
          <ColumnHeadings />
          {found
            .filter((setting) => !isOpen(setting))
            .map((setting) => (
              <OptionRow key={setting.key} setting={setting} />
            ))}
        </Card>
      )}
    </>
  );
}

const isOpen = ({ whyFixed }: WebSetting): boolean => whyFixed === null;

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

/** The settings of both servers, in the order of the profile. A named listener may exist on only one of them. */
function settings(): readonly WebSetting[] {
  const found = new Map<string, WebSetting>();
  for (const server of SERVERS)
    for (const setting of profiles.value[server]?.settings ?? [])
      if (!found.has(setting.key)) found.set(setting.key, setting);
  return [...found.values()];
}

const isUsual = (key: string): boolean =>
  SERVERS.every((server) => {
    const setting = settingAt(profiles.value, server, key);
    return setting === undefined || (setting.isUsual && setting.running === null);
  });
