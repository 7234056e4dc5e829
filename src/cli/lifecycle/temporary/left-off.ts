/** A server of a temporary pair does not start again while a file in the pair's directory marks it as left off. */
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ServerName } from '../../../base/index.ts';
import { platform } from '../../../io/platform/index.ts';

const markerOf = (directory: string, server: ServerName): string => join(directory, `${server}.off`);

export const isLeftOff = (directory: string, server: ServerName): boolean =>
  existsSync(markerOf(directory, server));

export const leaveOff = (directory: string, server: ServerName): Promise<void> =>
  writeFile(markerOf(directory, server), '');

export const allowStart = (directory: string, server: ServerName): Promise<void> =>
  platform.remove(markerOf(directory, server), { force: true });
