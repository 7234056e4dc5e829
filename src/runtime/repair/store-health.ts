/** Words the health checks `integrity` and `copy`: what is wrong with a store, and what happens next. */
import { otherServer, minuteText, type ServerName } from '../../base/index.ts';
import { checkPassed, type CheckResult } from '../../core/pair/index.ts';
import { lossesText } from '../../core/verdict/index.ts';
import type { IntegrityRecord } from '../../ports/index.ts';
import type { CopyObstacle } from '../replication/index.ts';
import type { DamageLoss } from '../../reports/index.ts';

const EMERGENCY = 'see "A damaged store" in docs/EMERGENCY.md';
const OTHER_RELEASE = 'try another release: see "A bug stops both servers" in docs/EMERGENCY.md';
const GIVE_UP = 'lockstep store give-up';

const REMEDIES = {
  automatic: (other) => `wait: the pair checks the store of the ${other}, and repairs this one from it`,
  checking: () => 'wait until the whole store is checked',
  awaitsCopy: () => 'this store is replaced as soon as a full synchronisation can succeed',
  peerAway: (other) =>
    `start the ${other}, from which this store is then repaired. If its store is lost, ${EMERGENCY}`,
  peerAwayOrGiveUp: (other) =>
    `start the ${other}, which may still have the damaged messages. To continue without them, run ${GIVE_UP}`,
  peerOutdated: (other) =>
    `the ${other} can't catch up from this store, and has not supplied the damaged messages: ${EMERGENCY}. To continue without them, run ${GIVE_UP}`,
  bothDamaged: () => `both stores are damaged, so neither is replaced: ${EMERGENCY}`,
  operator: () => `keep this store, and ${EMERGENCY}`,
} as const satisfies Record<string, (other: ServerName) => string>;

export type RepairOutlook = keyof typeof REMEDIES;

/** For a store that needs nothing from the other one. */
export function wholeStore({ wholeAt, damage }: IntegrityRecord): CheckResult {
  if (damage.length > 0) return checkPassed('repairing a file in place');
  return checkPassed(wholeAt === null ? 'not checked yet' : `found whole ${minuteText(wholeAt)}`);
}

export function damageText({ damage: [first, ...more] }: IntegrityRecord): string {
  return `${first?.why ?? 'the size of a queue is wrong'}${more.length === 0 ? '' : `, and ${more.length} more`}`;
}

export const damagedStore = (
  me: ServerName,
  record: IntegrityRecord,
  outlook: RepairOutlook,
  waiting: readonly DamageLoss[],
): CheckResult => ({
  isMet: false,
  value: 'damaged',
  why: `its store is damaged (${damageText(record)})${waiting.length === 0 ? '' : `, so delivery stops at ${lossesText(waiting)}`}`,
  remedy: REMEDIES[outlook](otherServer(me)),
});

const BUG_REMEDIES = {
  replaying: () => 'wait until the server has replayed its journal',
  automatic: (other) => `wait: the pair replaces this store by a copy from the ${other}. Then report the bug`,
  peerAway: (other) => `start the ${other} if it is stopped. If that does not help, ${OTHER_RELEASE}`,
  operator: () => OTHER_RELEASE,
} as const satisfies Record<string, (other: ServerName) => string>;

export type BugOutlook = keyof typeof BUG_REMEDIES;

/** For a store whose files are whole. `why`: what the bug prevents. */
export const storeWithBug = (me: ServerName, why: string, outlook: BugOutlook): CheckResult => ({
  isMet: false,
  value: 'stopped by a bug',
  why,
  remedy: BUG_REMEDIES[outlook](otherServer(me)),
});

export const blockedCopy = (me: ServerName, obstacle: CopyObstacle): CheckResult => ({
  isMet: false,
  value: 'failed',
  why: obstacle.why,
  remedy: copyRemedy(me, obstacle),
});

function copyRemedy(me: ServerName, { needs, isStoreInTheWay, isBug }: CopyObstacle): string {
  if (isBug === true) return OTHER_RELEASE;
  return isStoreInTheWay
    ? `free space on the machine of the ${me}, or remove its store with lockstep store remove-outdated ${me}`
    : `${needs === null ? 'check the disk' : 'free space'} on the machine of the ${me}. It then retries automatically`;
}
