/** Describes an unfinished upgrade, for the list of problems and for `lockstep store upgrade`. Source: docs/operate/upgrade.md. */
import { asSentence, LAST_RELEASE, NEEDS_CURRENT_FORMAT } from '../../base/index.ts';
import type { UpgradeReport } from '../../reports/index.ts';
import { problem, problemsOf, type Wording, wholePair } from './problem.ts';

export function upgradeObstacleText({
  waitsFor,
  server,
}: UpgradeReport): Readonly<{ why: string; todo: string }> {
  switch (waitsFor) {
    case 'release':
      return { why: `the ${server} still runs an earlier release`, todo: `upgrade the ${server}` };
    case 'sync':
      return {
        why: 'the servers are not in sync',
        todo: 'start both servers with this release, and wait until the pair is protected',
      };
    case 'hold':
      return {
        why: `the ${server} has store.keepCompatibleWith`,
        todo: 'when you no longer need to go back, run lockstep store upgrade',
      };
  }
}

/** The text of `LS_STORE_UPGRADE`. */
export function upgradeRefusalText(upgrade: UpgradeReport): string {
  const { why, todo } = upgradeObstacleText(upgrade);
  return `the stores keep their format, because ${why}. ${asSentence(todo)}`;
}

export const UPGRADE_PROBLEMS = problemsOf(wholePair, {
  // The last release reports none.
  upgradeUnfinished: problem({
    area: 'store',
    level: 'info',
    label: 'the stores still have the format of the last release',
    help: 'upgrade#steps',
    find: ({ active, servers }) => active?.upgrade ?? servers.find(({ upgrade }) => upgrade)?.upgrade,
    words: upgradeWords,
  }),
});

function upgradeWords(upgrade: UpgradeReport): Wording {
  const { why, todo } = upgradeObstacleText(upgrade);
  const missing = [
    ...(upgrade.waitsFor === 'release'
      ? [`the new defaults and fixes while the ${upgrade.server} is active`]
      : []),
    ...NEEDS_CURRENT_FORMAT,
  ];
  const outlook =
    upgrade.waitsFor === 'sync'
      ? 'The stores move to the new format once they are, unless a profile has store.keepCompatibleWith'
      : `The stores keep the format of ${LAST_RELEASE}, so the pair can still go back`;
  return {
    subject: 'Upgrade',
    text: `it is unfinished, because ${why}. ${outlook}. Missing meanwhile: ${missing.join('; ') || 'nothing'}`,
    todo,
  };
}
