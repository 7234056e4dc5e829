/**
 * Tests Lockstep on a Windows machine, and prints what it has checked: `scripts\test.bat` in the zip, or
 * `npm run test:windows` in a checkout. Options go to server.bat. test/long/windows.test.ts runs it under Wine.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { release, tmpdir } from 'node:os';
import { join } from 'node:path';
import { errorText } from '../../src/base/index.ts';
import { killAll } from './programs.ts';
import { checkService } from './service.ts';
import { checkTrial } from './trial.ts';

if (process.platform !== 'win32') {
  console.error('This test is for Windows. On Linux, run it under Wine: npm run test:long -- long/windows');
  process.exit(2);
}

console.log(`Testing on Windows ${release()} with Node ${process.versions.node}. This takes a few minutes.`);
const home = await mkdtemp(join(tmpdir(), 'lockstep test (é) '));
// The test must reach none of the user's own servers.
for (const name of Object.keys(process.env))
  if (/^LOCKSTEP_/i.test(name)) Reflect.deleteProperty(process.env, name);
Object.assign(process.env, { LOCKSTEP_HOME: home, LOCKSTEP_PROFILE: 'haprofile1', LOCALAPPDATA: home });

let hasPassed = true;
for (const results of [checkTrial(home, process.argv.slice(2)), checkService()])
  try {
    for await (const line of results) console.log(line);
  } catch (error) {
    hasPassed = false;
    console.log(`FAILED: ${errorText(error)}`);
  } finally {
    await killAll();
  }
console.log(
  'not checked: power cuts, permissions, the firewall, virus scanners, the start at boot, the stop at shutdown, Ctrl-C, and Linux servers',
);
if (hasPassed) await rm(home, { recursive: true, maxRetries: 5 });
console.log(hasPassed ? 'The test passed.' : `The test FAILED. The servers' files are in ${home}`);
process.exit(hasPassed ? 0 : 1);
