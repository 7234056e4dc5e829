/**
 * Creates an archive of stores beside this file, which then needs its row in archives.ts. `npx tsx test/system/stores/make.ts format-8`
 * takes the built program of this checkout. Without a name, it takes the last release.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { required, SERVERS } from '../../../src/base/index.ts';
import { freePort } from '../../support/free-ports.ts';
import { PairUnderTest } from '../../support/processes/pair.ts';
import { LAST_RELEASE, releasedProgram } from '../../support/processes/releases.ts';
import { addListeners, fillAmqp } from './amqp-contents.ts';
import { fillBackoff } from './backoff-contents.ts';
import { fill, FORWARD, QUEUE, QUEUE_FORWARD, SETTINGS } from './contents.ts';
import { fillLimits } from './limit-contents.ts';
import { fillRouting } from './routing-contents.ts';
import { fillGrants, fillStomp } from './stomp-contents.ts';
import { fillXa } from './xa-contents.ts';

const [name = LAST_RELEASE] = process.argv.slice(2);
if (name !== LAST_RELEASE && !/^format-\d+$/.test(name))
  throw new Error('expected a name such as format-8, or none');
const pair = await PairUnderTest.create([
  ...SETTINGS,
  QUEUE.setting,
  FORWARD.setting(await freePort()),
  QUEUE_FORWARD.setting(await freePort()),
]);
try {
  if (name === LAST_RELEASE) {
    const main = required(await releasedProgram(LAST_RELEASE), 'the last release');
    for (const server of SERVERS) pair.hosts[server] = { ...pair.hosts[server], main };
  }
  const amqp = await addListeners(pair, 'amqp');
  const stomp = await addListeners(pair, 'stomp');
  const openwire = await addListeners(pair, 'openwire');
  const { active, passive } = await pair.startBoth();
  await fill(pair, active);
  await fillAmqp(amqp[active]);
  await fillBackoff(pair, active);
  await fillStomp(stomp[active]);
  await fillGrants(pair, active);
  await fillXa(pair, active, openwire[active]);
  if (name !== LAST_RELEASE) {
    await fillLimits(pair, active);
    await fillRouting(pair, active, amqp[active]);
  }
  pair.server(active).kill('SIGKILL');
  await pair.server(active).ended;
  await pair.waitForState(passive, 'STANDALONE');
  pair.server(passive).kill('SIGTERM');
  await pair.server(passive).ended;
  // Sparse files and zeros need almost no space.
  const file = join(import.meta.dirname, `${name}.tar.gz`);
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
}
process.exit();
