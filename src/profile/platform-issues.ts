/** Finds the settings with which a server can't run on this operating system. */
import { dirname, resolve } from 'node:path';
import { refusalOf, refusalUnlessLocal, type Feature, type UnsupportedError } from '../io/platform/index.ts';
import type { ProfileIssue } from './errors.ts';
import { isLoopbackHost } from './host.ts';
import { foreignKind } from './lock.ts';
import { isMember } from './member.ts';
import { isRecord, valueAt } from './parse-yaml.ts';
import type { ProfileSource } from './source.ts';

export async function platformIssues(source: ProfileSource, home: string): Promise<ProfileIssue[]> {
  const textAt = (path: readonly string[]): string => {
    const value = valueAt(source.values, path);
    return typeof value === 'string' ? value : '';
  };
  const entriesOf = (section: string): string[][] => {
    const entries = source.values[section];
    return isRecord(entries) ? Object.keys(entries).map((name) => [section, name]) : [];
  };
  const issuesAt = (path: readonly string[], refusal: UnsupportedError | null): ProfileIssue[] =>
    refusal === null
      ? []
      : [{ where: source.where(path, 'value'), code: refusal.code, text: refusal.message }];
  const refuse = (feature: Feature, paths: readonly (readonly string[])[]): ProfileIssue[] =>
    paths.flatMap((path) => issuesAt(path, refusalOf(feature, path.join('.'))));

  if (isMember(source)) return refuse('members', [['kind']]);
  const [peer, store, lock] = [
    ['peer', 'host'],
    ['store', 'path'],
    ['lock', 'file'],
  ] as const;
  const scripts = entriesOf('triggers').map((path) => [...path, 'script']);
  const hasLockFile = textAt(lock) !== '' && foreignKind(lock, source.values) === null;
  return [
    ...refuse('remotePeer', textAt(peer) === '' || isLoopbackHost(textAt(peer)) ? [] : [peer]),
    ...(['services', 'addresses', 'repositories'] as const).flatMap((name) => refuse(name, entriesOf(name))),
    ...refuse(
      'scripts',
      scripts.filter((path) => [valueAt(source.values, path)].flat().some(Boolean)),
    ),
    ...issuesAt(store, await refusalUnlessLocal('remoteData', resolve(home, textAt(store)))),
    ...(hasLockFile
      ? issuesAt(lock, await refusalUnlessLocal('remoteLock', dirname(resolve(home, textAt(lock)))))
      : []),
  ];
}
