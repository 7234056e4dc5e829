/**
 * ActiveMQ's client sends only to temporary destinations that an advisory has announced. A program may reply on any of
 * its connections, so each user learns of those that it has created, or has been given as a reply address.
 */
import { DESTINATION, type CommandOf } from '../../../core/openwire/index.ts';
import { temporaryDestination, type WrittenAddress } from '../../../core/translation/index.ts';
import { temporaryQueueOf } from '../jms/addressing.ts';
import type { JmsContext } from '../jms/context.ts';
import type { OpenWireHost } from './host.ts';

const TOPICS = {
  temporaryQueue: 'ActiveMQ.Advisory.TempQueue',
  temporaryTopic: 'ActiveMQ.Advisory.TempTopic',
};

type Temporary = Readonly<{ kind: keyof typeof TOPICS; name: string }>;
type Watcher = Readonly<{ host: OpenWireHost; info: CommandOf<'ConsumerInfo'> }>;
type OfUser = Readonly<{ known: Map<string, Temporary>; watchers: Set<Watcher> }>;

export const isTemporaryAdvisory = ({ kind, name }: WrittenAddress): boolean =>
  kind === 'topic' &&
  name.split(',').every((one) => Object.values(TOPICS).includes(one.replace('topic://', '')));

export class Advisories {
  readonly #context: JmsContext;
  readonly #byUser = new Map<string | null, OfUser>();

  constructor(context: JmsContext) {
    this.#context = context;
  }

  /** Returns the function that ends the watch. */
  watch(watcher: Watcher): () => void {
    const { known, watchers } = this.#of(watcher.host.client.owner.user);
    watchers.add(watcher);
    for (const destination of known.values()) advise(watcher, destination, DESTINATION.add);
    return () => void watchers.delete(watcher);
  }

  /** Also announces its removal later. Does nothing unless it is a temporary destination that exists. */
  announce(user: string | null, { kind, name }: WrittenAddress): void {
    if (kind === 'queue' || kind === 'topic') return;
    const { known, watchers } = this.#of(user);
    const destinations = this.#context.destinations();
    const [key, queue] = [kind + name, temporaryQueueOf(temporaryDestination(kind, name)) ?? ''];
    if (known.has(key) || destinations.ownerOf(queue) === null) return;
    const tell = (operation: number): void =>
      watchers.forEach((watcher) => advise(watcher, { kind, name }, operation));
    const onDeleted = (): void => {
      known.delete(key);
      tell(DESTINATION.remove);
    };
    known.set(key, { kind, name });
    tell(DESTINATION.add);
    destinations.openQueue(queue, {
      done: (result) => ('refusal' in result ? onDeleted() : undefined),
      onDeleted,
    });
  }

  clear(): void {
    this.#byUser.clear();
  }

  #of(user: string | null): OfUser {
    const found = this.#byUser.get(user) ?? { known: new Map(), watchers: new Set() };
    this.#byUser.set(user, found);
    return found;
  }
}

function advise({ host, info }: Watcher, temporary: Temporary, operation: number): void {
  const destination = { kind: 'topic', name: TOPICS[temporary.kind] } as const;
  if (!info.destination.name.includes(destination.name)) return;
  const producerId = {
    kind: 'ProducerId',
    connection: 'ID:lockstep-advisory',
    value: host.nextSequence(),
  } as const;
  const dataStructure = { kind: 'DestinationInfo', destination: temporary, operation } as const;
  const message = {
    kind: 'Message',
    type: 'Advisory',
    producerId,
    messageId: { kind: 'MessageId', producerId },
    destination,
    dataStructure,
  } as const;
  host.write({ kind: 'MessageDispatch', consumerId: info.consumerId, destination, message });
}
