/**
 * Reads the summary of a profile: its name, ports and floating addresses. It does so even if the profile has errors,
 * because its server may still be running.
 */
import { valueAt } from './parse-yaml.ts';
import { InvalidProfileError } from './errors.ts';
import { parseHost } from './host.ts';
import { profileKeysOf } from './sections.ts';
import { validateProfile, type ProfileRequest } from './load.ts';

/** `ports`: those of both servers, including disabled listeners. */
export type ProfileSummary = Readonly<{
  name: string;
  ports: readonly number[];
  floating?: readonly string[];
}>;

const PORT = /^(?:(?:listeners\..+|backchannel|admin|web|peer)\.port|peer\.\w+Port)$/;

/** Returns null if the file can't be read or is not YAML. */
export async function readProfileSummary(request: ProfileRequest): Promise<ProfileSummary | null> {
  const found = await validateProfile(request).catch((error: unknown) => {
    if (error instanceof InvalidProfileError) return null;
    throw error;
  });
  if (found?.source.isReadable !== true) return null;
  const { values } = found.source;
  const name = valueAt(values, ['pair', 'name']);
  return {
    name: typeof name === 'string' ? name : '',
    ports: profileKeysOf(values)
      .filter(({ key }) => PORT.test(key))
      .map(({ path, option }) => Number(valueAt(values, path) ?? option.default))
      .filter((port) => port > 0),
    floating: profileKeysOf(values)
      .filter(({ key }) => /^addresses\..+\.address$/.test(key))
      .flatMap(({ path }) => hostsIn(valueAt(values, path))),
  };
}

/** Returns an address without its prefix length, in its usual form; nothing if it is invalid. */
function hostsIn(address: unknown): string[] {
  try {
    return [parseHost(String(address).replace(/\/.*/, ''))];
  } catch {
    return [];
  }
}
