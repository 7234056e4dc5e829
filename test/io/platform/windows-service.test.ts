/** What Wine can't show, where every user is an administrator. A script stands in for lockstep-service.exe. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { required } from '../../../src/base/index.ts';
import { uninstallService } from '../../../src/cli/witness/service.ts';
import { WindowsService } from '../../../src/io/platform/index.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

test('the service gets a quoted command line, and keeps its files if Windows denies its removal', async () => {
  const root = await scratchDirectory('service');
  vi.stubEnv('ProgramFiles', root);
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const name of ['bin/licenses', 'dist', 'node_modules'])
    mkdirSync(join(root, name), { recursive: true });
  for (const name of ['bin/node.exe', 'package.json']) writeFileSync(join(root, name), '');
  const wrapper = join(root, 'bin/lockstep-service.exe');
  writeFileSync(wrapper, '#!/bin/sh\n[ "$1" = create ] || exit 5\nprintf %s "$3" >"$0.line"\n', {
    mode: 0o755,
  });
  const service = required(WindowsService.of(root), 'a service');

  await service.create('D:\\', 'D:\\a log', ['--directory=D:\\', 'a"b']);

  const line = readFileSync(`${wrapper}.line`, 'utf8');
  expect(line.replaceAll(`${root}/Lockstep Witness Service/`, '')).toBe(
    String.raw`"bin/lockstep-service.exe" "run" "D:\a log" "bin/node.exe" "dist/cli/main.js" "--directory=D:\\" "a\"b"`,
  );
  expect(() => service.exists()).toThrow('Run as administrator');
  await expect(service.delete()).rejects.toThrow('Run as administrator');
  expect(service.hasFiles()).toBe(true);
});

test('outside the zip, the commands say where the service is', async () => {
  await expect(uninstallService()).rejects.toThrow(/only the zip for Windows .* On Linux/);
});
