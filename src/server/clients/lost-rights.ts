/** Finds what clients may no longer do, now that rules protect a destination in every protocol and spelling. */
import { QUEUES, virtualTopicsFrom, type SlicedWork } from '../../base/index.ts';
import { deadLetterQueueOf } from '../../core/broker/index.ts';
import type { ServerContext } from '../context.ts';
import { dottedPrefixesOf } from './listeners.ts';

const LISTED_MAX = 20;

type Deps = Pick<ServerContext, 'broker' | 'profile' | 'access'>;

/** `doctor` tells the two kinds of text apart by their words "can't read" and "also covers". */
export function* lostRights(server: Deps): SlicedWork<string[]> {
  const found: string[] = [];
  for (const search of [lostQueues(server), lostSpellings(server)])
    for (const text of search) {
      if (text !== null && found.push(text) === LISTED_MAX) return found;
      yield;
    }
  return found;
}

function* lostQueues({ broker, profile, access }: Deps): Generator<string | null> {
  const { anonymous, anonymousName } = profile.access;
  const virtualTopicOf = virtualTopicsFrom(profile.virtualTopics);
  const names = broker.queues.all().flatMap(({ name }) => (virtualTopicOf(name) === undefined ? [] : [name]));
  if (names.length === 0 || !access.mayDeny) return;
  const local = broker.access.users().map(({ name }) => name);
  for (const user of anonymous === 'allow' ? [null, ...local] : local) {
    const identity = { type: 'admitted', user, clientId: '', loginMethod: { kind: 'none' } } as const;
    const acl = broker.access.aclOf(identity, anonymousName || null);
    for (const name of names) {
      const queue = [name, deadLetterQueueOf(name)].find((one) => acl.maySubscribe(QUEUES + one));
      const topic = queue === undefined ? null : access.deniedVirtualTopic(identity, QUEUES + queue);
      yield (
        topic &&
        `${user ?? 'anonymous clients'} can't read ${queue} in any protocol without the right to subscribe to ${topic}`
      );
    }
  }
}

function* lostSpellings({ broker, profile }: Deps): Generator<string | null> {
  const prefixes = dottedPrefixesOf(profile);
  for (const { effect, who, filter } of broker.access.rules()) {
    const prefix = prefixes.findLast((one) => filter.startsWith(one));
    const name = filter.slice(prefix?.length);
    const isWidened =
      effect === 'deny' && prefix !== undefined && /^[^$+][^#]*\//.test(name) && !name.startsWith('queues#');
    yield isWidened
      ? `the rule that denies ${filter} to ${who === '*' ? 'all' : who} also covers topics such as ${prefix}${name.replace(/[+#]/g, 'x').replaceAll('/', '.')}`
      : null;
  }
}
