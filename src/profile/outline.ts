/** Reads the name and the ports of a profile, even if it has errors: its server may still be running. */
import { valueAt } from './yaml-text.ts';
import { ProfileRefused } from './faults.ts';
import { leavesOf } from './keys.ts';
import { examined, type ProfileRequest } from './load.ts';

/** `ports`: those of both servers, including disabled listeners. */
export type Outline = Readonly<{ name: string; ports: readonly number[] }>;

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
  };
}
