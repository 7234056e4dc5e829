/** Finds what other settings would do to the existing queues, and to the clients that read them. */
import { isDeepStrictEqual } from 'node:util';
import { countWithNoun, sourceQueueOf, type SlicedWork } from '../../base/index.ts';
import { isCovered, levelsOf } from '../../core/access/index.ts';
import { DeadLetterQueues, type DeclaredQueue, type DeclaredQueueView } from '../../core/broker/index.ts';
import { forwardQueues, forwardQueueName } from '../../features/forwards/runtime/index.ts';
import type { Profile } from '../../profile/index.ts';
import { profileQueues, dropWarning, overflowOf, type ClientQueue } from '../../runtime/queues/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import { Affected, quoted, withFilters, withMessages } from './affected.ts';
import { countExpiring, REFUSES } from './backlog-effects.ts';

type Deps = Pick<ServerCore, 'broker' | 'resolver'>;
type NextQueue = ClientQueue & Pick<DeclaredQueueView, 'queue'>;

const NAMED_MAX = 50;
const RESOLVE_STEPS = 5;

const isOfForward = (name: string): boolean => sourceQueueOf(name).startsWith(forwardQueueName(''));

export const hasSameTopics = (one: DeclaredQueue, other: DeclaredQueue): boolean =>
  isDeepStrictEqual(one.settings.filters, other.settings.filters) &&
  one.terms?.deadLetterQueue === other.terms?.deadLetterQueue;

/** The existing queues, as they would be. */
export class NextQueues {
  /** Number of queues that would collect other topics, or pass them on to another dead-letter queue. */
  topicsVersion = 0;
  readonly deadLetterQueues = new DeadLetterQueues((name) => this.get(name));
  readonly #byName = new Map<string, NextQueue>();
  readonly #all: NextQueue[] = [];

  static *of(
    { broker }: Pick<Deps, 'broker'>,
    wantedOf: (found: DeclaredQueueView) => ClientQueue,
  ): SlicedWork<NextQueues> {
    const queues = new NextQueues();
    for (const found of broker.queues.all()) {
      const { name, origin, settings, terms } = wantedOf(found);
      const next = { name, origin, settings, terms, queue: found.queue };
      queues.#byName.set(name, next);
      queues.#all.push(next);
      queues.topicsVersion += Number(!hasSameTopics(found, next));
      queues.deadLetterQueues.replace(null, next);
      yield RESOLVE_STEPS;
    }
    return queues;
  }

  get(name: string): NextQueue | null {
    return this.#byName.get(name) ?? null;
  }

  all(): readonly NextQueue[] {
    return this.#all;
  }
}

export function* queuesWith(deps: Deps, next: Profile): SlicedWork<NextQueues> {
  const own = new Map(profileQueues(next).map((queue) => [queue.name, queue]));
  const ofForwards = new Map(forwardQueues(next.forwards).map((queue) => [queue.name, queue]));
  const resolve = (resolver: Deps['resolver']): SlicedWork<NextQueues> =>
    NextQueues.of(deps, (found) => {
      const queue = (isOfForward(found.name) ? ofForwards : own).get(found.name);
      if (isOfForward(found.name)) return queue === undefined ? found : { ...queue, origin: 'profile' };
      return resolver.resolve(queue === undefined ? found : { ...queue, origin: 'profile' });
    });
  const first = yield* resolve(deps.resolver.withProfile(next));
  // The settings of a queue also depend on whether others name it for their dead letters.
  if (first.deadLetterQueues.version + deps.broker.queues.deadLetterQueues.version === 0) return first;
  return yield* resolve(deps.resolver.withProfile(next, (name) => first.deadLetterQueues.isShared(name)));
}

/** `refusals`: the queues that would be full. */
export function* queueEffects(
  { broker }: Pick<Deps, 'broker'>,
  next: Readonly<{ all: () => readonly DeclaredQueue[]; deadLetterQueues: DeadLetterQueues }>,
): SlicedWork<Readonly<Record<'losses' | 'refusals', string[]>>> {
  const drops: string[] = [];
  const [full, expiring, queues, forwards] = [new Affected(), new Affected(), new Affected(), new Affected()];
  for (const wanted of next.all()) {
    yield;
    const found = broker.queues.get(wanted.name);
    if (found === null) continue;
    const { name, queue, settings, terms } = found;
    const kept = wanted.settings.filters.map(levelsOf);
    const lost = settings.filters.filter((filter) => !isCovered(levelsOf(filter), kept));
    if (lost.length > 0 && isOfForward(name))
      forwards.add(withFilters(quoted(name.slice(forwardQueueName('').length)), lost));
    else if (lost.length > 0) queues.add(withFilters(quoted(name), lost));
    if (queue.length === 0) continue;
    const drop = dropWarning(found, wanted);
    if (drop !== null) drops.push(drop);
    else if (!isOfForward(name) && overflowOf(queue, settings.bounds, wanted.settings.bounds) !== null)
      full.add(withMessages(name, queue.length));
    const keeps = terms?.keepsExpired === true || broker.queues.deadLetterQueues.has(name);
    if (!keeps || wanted.terms?.keepsExpired === true || next.deadLetterQueues.has(name)) continue;
    const share = yield* countExpiring(broker, name);
    if (share !== null) expiring.add(`${quoted(name)} (${share})`);
  }
  const more = drops.splice(NAMED_MAX).length;
  if (more > 0) drops.push(`${countWithNoun(more, 'more queue')} will also drop messages`);
  const stops = 'will get no new messages from some topics';
  return {
    losses: [
      ...drops,
      ...expiring.texts('queue', 'will drop the messages that have an expiry, once that has passed'),
      ...queues.texts('queue', stops),
      ...forwards.texts('forward', stops),
    ],
    refusals: full.texts('queue', REFUSES),
  };
}
