/** Reads the names of base/retired-names.ts in a profile. */
import { RETIRED_NAMES } from '../base/index.ts';
import { profileErrors } from './errors.ts';
import { optionAtPath } from './key-tree.ts';
import { isRecord, put, valueAt } from './parse-yaml.ts';

/** `text`: the warning, which is due only once the pair has the current format. */
export type RetiredUse = Readonly<{ key: string; found: unknown; text: string }>;

/** Returns each retired name in `values`, and replaces those that stand for a fixed value or for none. */
export function replaceRetiredNames(
  values: Record<string, unknown>,
  where: (path: readonly string[]) => string,
): RetiredUse[] {
  return RETIRED_NAMES.flatMap(({ key, value, readsAs, instead }) =>
    pathsOf(key, values).flatMap((path) => {
      const found = valueAt(values, path);
      if (value === undefined ? found === undefined : ![found].flat().includes(value)) return [];
      if (readsAs === false && found === value) put(values, path, false);
      const section = valueAt(values, path.slice(0, -1));
      if (readsAs === 'absent' && found === (value ?? found) && isRecord(section))
        Reflect.deleteProperty(section, path.at(-1) ?? '');
      const text = profileErrors.LS_PROFILE_RETIRED(path.join('.'), value, instead);
      return [{ key, found, text: `${where(path)}: ${text}` }];
    }),
  );
}

function pathsOf(key: string, values: unknown): string[][] {
  const path = key.split('.');
  const at = path.indexOf('<name>');
  if (at < 0) return [path];
  const names = valueAt(values, path.slice(0, at));
  return Object.keys(isRecord(names) ? names : {}).map((name) => path.with(at, name));
}

/** Replaces the retired values that stand for another key's. They stay in the written values, so that they follow its changes. */
export function withValuesOfOtherKeys(written: Record<string, unknown>): Record<string, unknown> {
  let values = written;
  for (const { key, value, readsAs } of RETIRED_NAMES) {
    if (typeof readsAs !== 'object' || valueAt(written, key.split('.')) !== value) continue;
    const other = readsAs.keyOf.split('.');
    values = structuredClone(values);
    put(values, key.split('.'), valueAt(written, other) ?? optionAtPath(other)?.default);
  }
  return values;
}
