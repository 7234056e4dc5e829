/** Finds the durable subscriptions and temporary queues of a user or a client ID, without a search through all queues. */
import type { DeclaredQueue } from './operations/declared-queue.ts';
import type { QueueOwner } from './operations/queue-terms.ts';

type User = string | null;
const NONE: ReadonlySet<string> = new Set();

/** Sets by key. None is empty. */
class Index<Key> extends Map<Key, Set<string>> {
  put(key: Key, value: string, isPresent: boolean): void {
    const values = this.get(key) ?? new Set();
    if (isPresent) this.set(key, values.add(value));
    else if (values.delete(value) && values.size === 0) this.delete(key);
  }
}

export class QueueOwners {
  readonly #temporaries = new Index<User>();
  /** The names of queues, by client ID and user. */
  readonly #byClientId = {
    subscription: new Map<string, Index<User>>(),
    temporary: new Map<string, Index<User>>(),
  };

  /** The names of the user's temporary queues. Null: those of anonymous clients. */
  temporariesOf(user: User): ReadonlySet<string> {
    return this.#temporaries.get(user) ?? NONE;
  }

  /** The same for one of the user's clients. */
  temporariesOfClient({ container, user }: QueueOwner): ReadonlySet<string> {
    return this.#byClientId.temporary.get(container)?.get(user) ?? NONE;
  }

  /** The users who have such a queue under this client ID. Global subscriptions and anonymous clients don't count. */
  usersOf(clientId: string, origin: 'subscription' | 'temporary'): readonly string[] {
    return [...(this.#byClientId[origin].get(clientId)?.keys() ?? [])].filter((user) => user !== null);
  }

  record({ name, terms = {} }: DeclaredQueue, exists: boolean): void {
    const { owner, subscription } = terms;
    if (owner === undefined || subscription?.isGlobal === true) return;
    if (subscription === undefined) this.#temporaries.put(owner.user, name, exists);
    const byClientId = this.#byClientId[subscription === undefined ? 'temporary' : 'subscription'];
    const byUser = byClientId.get(owner.container) ?? new Index();
    byUser.put(owner.user, name, exists);
    if (byUser.size > 0) byClientId.set(owner.container, byUser);
    else byClientId.delete(owner.container);
  }
}
