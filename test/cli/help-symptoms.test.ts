/** What people type into the manual's search during an outage, and the section that must come first. */
import { readdir, readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { readManual } from '../../src/io/system/index.ts';
import { Manual, ManualSearch } from '../../src/manual/index.ts';
import { SYMPTOMS } from '../../src/manual/symptoms.ts';
import { projectDirectory } from '../../src/profile/index.ts';

const manual = new Manual(await readManual(projectDirectory, { readdir, readFile }));
const search = new ManualSearch(manual);

const SEARCHES = {
  'the-standby-is-down':
    "standby down|the secondary is offline|Standby is dead|primary crashed|master died|slave not responding|one node is down|ALONE|other server unreachable|standby won't start|stanby down|passive node stopped|pair is not protected|backup server down|secondary won't come back",
  emergency:
    "broker down|both servers down|everything is down|no server active|clients can't connect|devices cannot connect|connection refused|outage|NO ANSWER|nothing works|cluster is dead|power outage",
  'why-a-server-waits':
    "stuck in WAITING|both servers waiting|failover failed|failover didn't happen|standby does not take over|nfs hangs|share unreachable",
  'a-server-is-permanently-lost': 'split brain|promote the standby|both servers active|force failover',
  'messages-that-were-set-aside':
    'lost messages|messages are missing|data loss|messages disappeared|messages lost after failover',
  'a-damaged-store': 'store corrupt|corrupted database|journal is damaged',
  'restore-a-backup': 'restore from backup|disaster recovery',
  'what-ends-a-server': "server won't start|broker keeps restarting|lockstep does not start",
  'full-disks': 'disk full|no space left on device|out of disk space|ENOSPC|disk is almost full',
  'a-backlog-is-full': 'queue full|producers are blocked|cannot publish',
  'if-the-line-is-slow-or-half-broken': 'replication lag|standby out of sync|network partition|cable cut',
  'the-standby-is-catching-up': 'CATCHING UP',
  'conditions-of-protected': 'AT RISK',
  'if-the-witness-fails': 'witness down|quorum lost|gateway unreachable',
  'why-a-queue-is-not-moving':
    'queue stuck|messages piling up|queue is growing|messages not delivered|consumer not receiving messages|consumer hangs|subscribers get no messages',
  'which-client-is-flooding-us':
    'which client is flooding us?|noisy client|high CPU|who sends most|too many messages',
  'find-and-disconnect-clients': 'clients keep disconnecting|connection lost',
  'when-memory-runs-short': 'out of memory|OOM killed|high memory usage',
  'renew-certificates': 'certificate expired|TLS handshake failed|ssl error',
  'if-the-directory-is-down': 'ldap down|active directory is unreachable',
  'when-something-is-wrong': 'bridge down|forward is stuck',
  'go-back': 'upgrade failed|downgrade',
  'take-a-server-down-for-maintenance':
    'shut down the standby|reboot a server|stop the server|how do I fail over manually',
  'open-it': 'forgot my password|locked out',
  'change-a-password': "can't log in|password rejected",
  LS_PORT_BUSY: 'address already in use',
  // These describe no fault.
  'dead-letters': 'dead letters',
  'add-a-user': 'add a user',
  prometheus: 'prometheus scrape',
  'mute-alerts-during-maintenance': 'mute alerts',
  'pause-a-queue': 'pause a queue',
};

test.each(Object.entries(SEARCHES))('searches that lead to %s', (section, searches) => {
  const found = searches.split('|').map((typed) => [typed, search.find(typed, 1)[0]?.name.split('#').at(-1)]);
  expect(found.filter(([, first]) => first !== section)).toEqual([]);
});

test('each symptom names a section of the manual', () => {
  const isThere = (name: string): boolean => {
    if (manual.entriesNamed(name).length > 0) return true;
    const [subject = '', anchor] = name.split('#');
    return manual.page(subject).sections.some((one) => anchor === undefined || one.anchor === anchor);
  };
  expect(Object.keys(SYMPTOMS).filter((name) => !isThere(name))).toEqual([]);
});
