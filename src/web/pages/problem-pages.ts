/** The place in the manual that explains a problem. */
import type { Problem } from '../../core/verdict/index.ts';

/** By the main cause, or else by the area. */
export const PROBLEM_PAGES: Readonly<Record<Problem['area'], string> & Partial<Record<string, string>>> = {
  pair: 'operate/status',
  store: 'operate/recovery',
  queue: 'operate/queues',
  forward: 'forwards',
  service: 'services',
  address: 'listeners#floating-ip-addresses',
  repository: 'repositories',
  directory: 'ldap',
  certificate: 'replace',
  profile: 'apply',
  alert: 'alerts',
  down: 'emergency',
  noAnswer: 'emergency',
  missingMessages: 'emergency#messages-that-were-set-aside',
  diskFull: 'recovery#full-disks',
  backlogFull: 'recovery#a-backlog-is-full',
  backlogGrowing: 'recovery#a-backlog-is-full',
  sessionQueueLong: 'daily#find-and-disconnect-clients',
  sessionQueueFull: 'daily#find-and-disconnect-clients',
  slowLine: 'recovery#the-line-between-the-servers',
  upgradeUnfinished: 'upgrade',
  oldBranch: 'xa',
  limitReached: 'limits',
  limitNear: 'limits',
  memoryFull: 'limits',
  memoryScarce: 'limits',
  memoryAlarm: 'limits#the-memory-alarm',
  memoryDisconnects: 'limits#the-memory-alarm',
};
