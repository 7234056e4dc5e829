/** Finds what an upgrade leaves to the operator: its tasks, and what new pairs have and this one does not. */
import { otherServer, protocolsOf, topicStyleIn, visibleText } from '../../base/index.ts';
import { warningFinding, type Finding } from '../../core/doctor/index.ts';
import { usesFormat, type FormatReport } from '../../core/verdict/index.ts';
import {
  hasImpliedPatterns,
  isSetIn,
  keyValueText,
  LEVEL_DEFAULTS,
  LEVEL_KEY,
  NEWEST_LEVEL,
  type Profile,
} from '../../profile/index.ts';
import { clientsOf, savedProfileOf, type TargetOptions } from '../target-options.ts';
import { hasJms, UPGRADE_TASKS, type PairFacts } from './upgrade-tasks.ts';

const advice = (text: string, remedy: string): Finding => warningFinding('profiles', text, remedy);

/** An operator who has set a level has seen its release's tasks. Level 0 came with the release of level 1. */
const seenLevelOf = (profile: Profile): number =>
  isSetIn(profile, [LEVEL_KEY]) ? Math.max(1, profile.compatibilityLevel) : 0;

export async function upgradeAdvice(profile: Profile, options: TargetOptions): Promise<Finding[]> {
  const { own } = clientsOf(profile);
  const unknown = (): null => null;
  const isOpen = seenLevelOf(profile) < NEWEST_LEVEL;
  const [format, status, access, other] = await Promise.all([
    own.get('/declared-queues', { only: 'yes' }).catch(unknown),
    isOpen ? own.status().catch(unknown) : null,
    isOpen ? own.get('/access', { first: '0', lost: 'yes' }).catch(unknown) : null,
    savedProfileOf(otherServer(profile.server), { ...options, set: [] }).catch(unknown),
  ]);
  const facts = { profile, other, memory: status?.memory ?? null, lostRights: access?.lostRights ?? [] };
  return [
    ...(isOpen ? [...taskAdvice(facts), levelAdvice(profile)] : []),
    ...topicNameAdvice(profile),
    ...(format === null ? [] : formatAdvice(facts, format)),
  ];
}

const plainText = (markdown: string): string =>
  markdown.replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1').replaceAll(/\*\*|`/g, '');

export const taskAdvice = (facts: PairFacts, tasks = UPGRADE_TASKS): Finding[] =>
  tasks.flatMap(({ release, level, condition, todo, concerns }) => {
    const found = level > seenLevelOf(facts.profile) && (concerns?.(facts) ?? false);
    if (found === false || (found !== true && found.length === 0)) return [];
    const details = found === true ? '' : ` Found: ${visibleText(found.join('; '))}.`;
    return [advice(`Release ${release} affects you if ${plainText(condition)}.${details}`, plainText(todo))];
  });

export function levelAdvice(profile: Profile): Finding {
  const changes = LEVEL_DEFAULTS.filter(
    ({ level, key }) => level > profile.compatibilityLevel && !isSetIn(profile, key.split('.')),
  ).map(({ key, value, effect }) => `With ${key}: ${keyValueText(key, value)}, ${effect}.`);
  return advice(
    `New pairs have ${LEVEL_KEY}: ${NEWEST_LEVEL}, which would change ${changes.length === 0 ? 'nothing here.' : `these defaults. ${changes.join(' ')}`}`,
    `Set that key once both servers have this release, or set it to 0 to keep your defaults. Either ends the advice on this upgrade (docs/operate/apply.md).`,
  );
}

const topicNameAdvice = (profile: Profile): Finding[] =>
  protocolsOf(profile).includes('amqp') &&
  topicStyleIn(profile) !== profile.amqp.topicNames &&
  !isSetIn(profile, ['amqp', 'topicNames'])
    ? [
        advice(
          'The topic prices.tin of OpenWire and STOMP clients is prices/tin for AMQP clients.',
          'To use the same names, set amqp.topicNames to activemq. To keep them, set it to mqtt.',
        ),
      ]
    : [];

function formatAdvice(facts: PairFacts, format: FormatReport): Finding[] {
  const remedy = (aim: string): string =>
    `To ${aim}, run lockstep store upgrade. Earlier releases then no longer open the stores.`;
  if (hasImpliedPatterns(facts.profile) && usesFormat(format, 'inheritedSettings') === false)
    return [
      advice(`The queue settings of ${LEVEL_KEY} wait for a newer format of the stores.`, remedy('get them')),
    ];
  return hasJms(facts) && usesFormat(format, 'deliveryBounds') === false
    ? [
        advice(
          'After a failover, all queued messages are marked as redelivered.',
          remedy('mark only those that a consumer may have seen'),
        ),
      ]
    : [];
}
