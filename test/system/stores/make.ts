/**
 * Creates the stores of a released commit: `npx tsx test/system/stores/make.ts 432f819` writes
 * `432f819.tar.gz` next to this file. A name such as `format-5` takes the program of this checkout.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { freePort } from '../../support/free-ports.ts';
import { PairUnderTest } from '../../support/processes/pair.ts';
import { hasForwards, journalOf, releasedProgram } from '../../support/processes/releases.ts';
import { addListeners, fillAmqp } from './amqp-contents.ts';
import { fillBackoff } from './backoff-contents.ts';
import { fill, FORWARD, QUEUE, QUEUE_FORWARD, SETTINGS } from './contents.ts';
import { fillGrants, fillStomp } from './stomp-contents.ts';
import { fillXa } from './xa-contents.ts';

const [commit = ''] = process.argv.slice(2);
const main = commit.startsWith('format-')
  ? join(import.meta.dirname, '../../../dist/cli/main.js')
  : await releasedProgram(commit);
if (main === null) throw new Error(`no commit ${commit} here`);
const journal = journalOf(commit);
const pair = await PairUnderTest.create([
  ...SETTINGS,
  ...(journal >= 3 ? [QUEUE.setting] : []),
  ...(hasForwards(commit) ? [FORWARD.setting(await freePort())] : []),
  ...(journal >= 5 ? [QUEUE_FORWARD.setting(await freePort())] : []),
]);
try {
  for (const name of ['primary', 'secondary'] as const) pair.hosts[name] = { ...pair.hosts[name], main };
  const amqp = journal >= 4 ? await addListeners(pair, 'amqp') : null;
  const stomp = journal >= 6 ? await addListeners(pair, 'stomp') : null;
  const openwire = journal >= 7 ? await addListeners(pair, 'openwire') : null;
  const { active, passive } = await pair.startBoth();
  await fill(pair, active, journal);
  if (amqp !== null) await fillAmqp(amqp[active]);
  if (journal >= 5) await fillBackoff(pair, active);
  if (stomp !== null) await fillStomp(stomp[active]);
  if (journal >= 6) await fillGrants(pair, active);
  if (openwire !== null) await fillXa(pair, active, openwire[active]);
  pair.server(active).kill('SIGKILL');
  await pair.server(active).ended;
  await pair.waitForState(passive, 'STANDALONE');
  pair.server(passive).kill('SIGTERM');
  await pair.server(passive).ended;
  // Sparse files and zeros need almost no space.
  const file = join(import.meta.dirname, `${commit}.tar.gz`);
  execFileSync('tar', [
    '-C',
    pair.home,
    '--exclude=*.log',
    '--exclude=*.lock',
    '--exclude=certificate.json',
    '-czf',
    file,
    'share',
    'haprofile1',
  ]);
  console.log(`${file}: ${active} killed, ${passive} stopped`);
} finally {
  await pair.close();
  process.exit();
}
