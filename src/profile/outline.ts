/**
 * Reads the summary of a profile: its name, ports and floating addresses. It does so even if the profile has errors,
 * because its server may still be running.
 */
import { valueAt } from './yaml-text.ts';
import { ProfileRefused } from './faults.ts';
import { hostFrom } from './host.ts';
import { leavesOf } from './keys.ts';
import { examined, type ProfileRequest } from './load.ts';

/** `ports`: those of both servers, including disabled listeners. */
export type Outline = Readonly<{ name: string; ports: readonly number[]; floating?: readonly string[] }>;

const PORT = /^(?:(?:listeners\..+|backchannel|admin|web|peer)\.port|peer\.\w+Port)$/;

/** Returns null if the file can't be read or is not YAML. */
export async function outlineOf(request: ProfileRequest): Promise<Outline | null> {
  const found = await examined(request).catch((error: unknown) => {
    if (error instanceof ProfileRefused) return null;
    throw error;
  });
  if (found?.source.isReadable !== true) return null;
  const { values } = found.source;
  const name = valueAt(values, ['pair', 'name']);
  return {
    name: typeof name === 'string' ? name : '',
    ports: leavesOf(values)
      .filter(({ key }) => PORT.test(key))
      .map(({ path, option }) => Number(valueAt(values, path) ?? option.default))
      .filter((port) => port > 0),
    floating: leavesOf(values)
      .filter(({ key }) => /^addresses\..+\.address$/.test(key))
      .flatMap(({ path }) => hostsIn(valueAt(values, path))),
  };
}

/** Returns an address without its prefix length, in its usual form; nothing if it is invalid. */
function hostsIn(address: unknown): string[] {
  try {
    return [hostFrom(String(address).replace(/\/.*/, ''))];
  } catch {
    return [];
  }
}
