/** Puts a damaged store, or what keeps a full synchronisation from succeeding, first in a verdict. */
import { asSentence, otherServer } from '../../base/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';
import type { Obstacle } from './obstacle.ts';
import { unmetNeedsOf, unmetNeedsOfPeer } from './unmet-needs.ts';

type Verdict = Obstacle & Readonly<{ word: string }>;

export function withStoreObstacle<V extends Verdict>(
  found: V,
  { primary, secondary }: Readonly<Record<'primary' | 'secondary', ReportedStatus | null>>,
): V {
  const own = primary ?? secondary;
  if (own === null) return found;
  const all = [
    ...unmetNeedsOf(own).map((unmet) => ({ server: own.server, ...unmet })),
    ...unmetNeedsOfPeer(own, primary && secondary).map((unmet) => ({
      server: otherServer(own.server),
      ...unmet,
    })),
  ].filter(({ server, why }) => found.word !== 'DOWN' || !found.why.includes(`${server}: ${why}`));
  const [damaged, blocked] = [
    all.filter(({ need }) => need === 'integrity'),
    all.filter(({ need }) => need === 'copy'),
  ];
  if (damaged.length + blocked.length === 0) return found;
  // This verdict lists every need already.
  if (found.word === 'AT RISK') return found;
  const why = [...[...damaged, ...blocked].map((one) => `${one.server}: ${one.why}`), found.why].join(
    '. Also: ',
  );
  const wouldForceDamaged = damaged.some(({ server }) => found.forces?.includes(server));
  // A repair waits for its copy, and the pair may be down for another reason.
  const todos = [
    ...(blocked.length > 0 ? blocked : damaged).map(({ remedy }) => asSentence(remedy)),
    ...(found.word === 'DOWN' && !wouldForceDamaged ? [found.todo] : []),
  ];
  return { ...found, why, step: undefined, todo: [...new Set(todos)].join(' ') };
}
