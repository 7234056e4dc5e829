/**
 * Leads from the words in which people describe a fault to the section that helps. The manual has one word for each thing,
 * and many sections mention it, so a search of its text would miss that section or list it late.
 */

/** The first word of a line stands for all of them. A word also stands for its plural, and for its forms with -ed and -ing. */
const SYNONYMS = `
  standby secondary passive slave replica follower peer second
  active primary master leader main
  server node machine host broker instance vm box lockstep pair cluster
  both all every everything two neither
  down dead die died dying crash offline unreachable unavailable unresponsive off gone fail failure stopped kill outage away
  not no cant cannot wont doesnt dont isnt arent didnt never unable nobody none nothing without
  respond answer reach reachable reply ping
  client device sensor program app application
  connect connection reconnect
  disconnect kick flap flapping
  refuse reject deny denied unauthorized unauthorised forbidden
  login logon signin authenticate authentication authorized authorised credential
  stuck hang hung block stall frozen freeze jam
  grow growth pile piling fill backlog build
  slow slowly latency lag lagging delay sluggish
  disk drive storage space filesystem volume enospc
  full exhaust out low
  memory ram oom heap
  lost lose losing loss missing disappear vanish drop dropped
  damage corrupt corruption broken bad
  certificate cert tls ssl
  witness arbiter quorum gateway tiebreaker
  share nfs smb nas mount
  consumer subscriber listener reader receiver
  producer publisher sender publish send
  deliver delivery arrive receive consume get getting
  forward bridge
  duplicate twice repeat double
  flood spam spamming noisy busiest busy chatty
  sync synchronise synchronize synchronisation replicate replication catch
  failover takeover
  ldap directory
  alert alarm email mail notification
  start boot startup
  forgot forgotten reset
  address ip vip
  network cable line backchannel link`;

/** By the section or error that helps. A phrase fits a search that has all its words, in any order. */
export const SYMPTOMS: Readonly<Record<string, string>> = {
  emergency:
    'down, both down, both server down, server down, not active, not active server, server not respond, not respond, not working, not service, client not connect, not connect, connect refuse, connect timeout, power cut, power down, blackout',
  'operate/status#the-standby-is-down':
    'standby down, server down, heartbeat, heartbeat lost, standby lost, standby not respond, standby not running, standby not start, active not start, standby not connect, active down, active not respond, one server down, other server down, other server not respond, alone, standalone, not protected, not redundancy, failover happened, switch back, failback',
  'emergency#why-a-server-waits':
    'waiting, stuck waiting, server waiting, both waiting, not failover, failover not happen, failover down, standby not failover, not become active, standby not become active, share down, share stuck, share not respond, lock lost, not lock',
  'emergency#a-server-is-permanently-lost':
    'force active, force failover, force standby, promote standby, promote, split brain, both active, server destroyed, server permanently, active lost, server lost, fire',
  'emergency#messages-that-were-set-aside':
    'message lost, message lost failover, data lost, message down, recover message',
  'emergency#a-damaged-store':
    'damage, damage store, damage data, damage database, damage journal, damage disk, checksum',
  'emergency#a-bug-stops-both-servers': 'down loop, both down loop, not apply entry',
  'emergency#restore-a-backup':
    'restore, restore backup, disaster recovery, deleted queue accident, deleted queue mistake',
  'operate/recovery#what-ends-a-server':
    'not start, service not start, server not start, server keep restart, restart loop, server exit',
  'operate/recovery#full-disks': 'disk full, not disk, not disk left, disk, quota exceeded',
  'operate/recovery#a-backlog-is-full':
    'grow full, queue full, producer stuck, producer timeout, producer refuse, not producer, message refuse',
  'operate/recovery#a-disk-that-is-slow': 'slow disk, slow, slow producer, slow acknowledgement',
  'operate/recovery#if-the-line-is-slow-or-half-broken':
    'standby behind, standby slow, not sync, standby not sync, full sync, sync slow, sync stuck, network slow, network down, network damage, network partition, network cut',
  'operate/recovery#automatic-switchover':
    'unexpected failover, unexpected switchover, keep switch, keep failover, role swap',
  'operate/status#conditions-of-protected': 'risk',
  'operate/status#the-standby-is-catching-up': 'sync up, standby sync up, sync up long',
  'operate/status#pair-status': 'which server active, who active',
  'operate/replace#if-the-witness-fails': 'witness down, witness lost, witness not respond',
  'operate/replace#replace-a-machine':
    'replace server, replace standby, replace active, hardware down, disk down, new hardware, read only file system',
  'operate/queues#why-a-queue-is-not-moving':
    'queue stuck, message stuck, consumer stuck, stuck, queue grow, message grow, not deliver, message not deliver, consumer not deliver, client not deliver, not consumer, not message, slow consumer, queue not drain, poison message',
  'operate/daily#which-client-is-flooding-us':
    'flood, client flood, high load, high cpu, too many message, overload, traffic spike, top talker, who producer, client producer most',
  'operate/daily#find-and-disconnect-clients':
    'client disconnect, client keep disconnect, connect lost, connect keep lost',
  'operate/daily#find-out-what-happened': 'happened, post mortem, root cause, last night',
  'operate/daily#take-a-server-down-for-maintenance':
    'maintenance, reboot, patch, shutdown, stop server, stop standby, manual failover, manually failover',
  'reference/limits#when-memory-runs-short':
    'memory full, memory down, high memory, memory leak, not memory, memory',
  'reference/limits#clients-and-messages':
    'too many connect, too many client, message too large, message too big',
  'clients/listeners#renew-certificates':
    'certificate expire, certificate down, certificate error, certificate handshake, certificate invalid',
  'clients/listeners#floating-ip-addresses':
    'virtual address, floating address, address not move, address down',
  'clients/devices#without-a-floating-address':
    'client not connect failover, not connect after failover, client stuck failover',
  'clients/access#change-a-password':
    'wrong password, password refuse, damage password, login down, not login, client not login, client refuse',
  'clients/access#rules-for-topics': 'access refuse, permission refuse, not permission, not allowed',
  'operate/web-console#open-it':
    'forgot password, locked full, console not load, console down, not login console',
  'setup/ldap#if-the-directory-is-down': 'ldap down, active ldap down, ldap not respond',
  'setup/ldap#if-a-login-fails': 'ldap login down, ldap not login',
  'features/forwards#when-something-is-wrong':
    'forward down, forward stuck, forward not working, forward not producer, forward not connect, forward grow',
  'operate/daily#logs': 'log, log file',
  'reference/queues#dead-letter-queues': 'dlq grow, dlq full',
  'queues#dead-letters': 'replay dlq, return dlq, requeue dlq, poison message, poison',
  'clients/xa#decide-a-branch': 'xa stuck, transaction stuck, doubt',
  LS_PORT_BUSY: 'address already use, port already use, port use, eaddrinuse',
  LS_OPEN_FILES_LIMIT: 'too many open files, emfile, ulimit',
  'internals/guarantees': 'duplicate, duplicate message, message duplicate failover',
  'operate/alerts#if-an-alert-does-not-arrive': 'not alert, alert not deliver, alert not producer',
  'operate/upgrade#go-back': 'upgrade down, downgrade, rollback upgrade, roll back upgrade',
};

/** Words of a question that say nothing about its subject. */
export const FILLERS = new Set(
  'a an are at be can did do does for has have how i in is it me my of on our please the to us was we went what why'.split(
    ' ',
  ),
);

/** Apostrophes are left out, so that `can't` is one word. */
export const wordsOf = (text: string): string[] => text.replaceAll(/['’]/g, '').split(/[^\p{L}\p{N}]+/u);

const stemOf = (word: string): string => word.replace(/(?<=...)(ing|ed|es|e|(?<!s)s)$/, '');

const MEANINGS = new Map(
  SYNONYMS.trim()
    .split('\n')
    .map((line) => line.trim().split(' ').map(stemOf))
    .flatMap((stems) => stems.map((stem) => [stem, stems[0] ?? stem] as const)),
);

/** Several words that mean one. */
const COMPOUNDS: readonly (readonly [RegExp, string])[] = [
  [/\b(log|sign)(ging|ing)? ?(in|on)\b/, 'login'],
  [/\b(fail|tak|took)\w* over\b/, 'failover'],
  [/\bfail back\b/, 'failback'],
  [/\bshut(ting)? down\b/, 'shutdown'],
  [/\bdead.letters?( queue)?\b/, 'dlq'],
  [/\b(backup|spare) (server|node|broker)\b/, 'standby'],
  [/\bcom(e|ing) (back|up)\b/, 'start'],
];

export const withJoinedCompounds = (text: string): string =>
  COMPOUNDS.reduce((all, [words, one]) => all.replace(words, one), text.toLowerCase());

const meaningsOf = (text: string): Set<string> =>
  new Set(
    wordsOf(withJoinedCompounds(text))
      .filter((word) => word !== '' && !FILLERS.has(word))
      .map((word) => MEANINGS.get(stemOf(word)) ?? stemOf(word)),
  );

const PHRASE_WORDS = meaningsOf(Object.values(SYMPTOMS).join(' '));
export const isSymptomWord = (word: string): boolean =>
  [...meaningsOf(word)].every((one) => PHRASE_WORDS.has(one));

/** A phrase must account for this part of a search, which is otherwise about something else. */
const PART_MIN = 0.4;
/** These say little, because most searches about faults have one. */
const COMMON = new Set(['server', 'not', 'down', 'message', 'client'].map(stemOf));

/** Returns the sections with a phrase that fits, the one with the most specific phrase first. */
export function placesForSymptom(query: string): string[] {
  const typed = meaningsOf(query);
  const size = [...typed].filter((word) => word !== 'server').length;
  const scoreOf = (phrase: string): number => {
    const words = [...meaningsOf(phrase)];
    const fits = words.length >= PART_MIN * size && words.every((word) => typed.has(word));
    return fits ? words.reduce((sum, word) => sum + (COMMON.has(word) ? 0.4 : 1), 0) : 0;
  };
  return Object.entries(SYMPTOMS)
    .map(([name, phrases]) => ({ name, score: Math.max(...phrases.split(', ').map(scoreOf)) }))
    .filter(({ score }) => score > 0)
    .sort((a, b) => b.score - a.score)
    .map(({ name }) => name);
}
