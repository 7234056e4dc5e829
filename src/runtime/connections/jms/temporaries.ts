/** The temporary destinations that a client has created under names of its own, and that end with its connection. */
import type { Destination } from '../../../core/translation/index.ts';
import type { Refusal } from './errors.ts';
import type { JmsClient } from './jms-client.ts';
import type { NamedNode } from './link.ts';
import { openTemporary } from './open-link.ts';

export class Temporaries {
  readonly #client: JmsClient;
  readonly #byName = new Map<string, NamedNode>();

  constructor(client: JmsClient) {
    this.#client = client;
  }

  get(name: string): Destination | undefined {
    return this.#byName.get(name)?.destination;
  }

  /** Finds or creates one. `done` is not called if the connection ends first. */
  open(
    name: string,
    wanted: Parameters<typeof openTemporary>[1],
    done: (result: Destination | Refusal) => void,
  ): void {
    const known = this.get(name);
    if (known !== undefined) return done(known);
    const opening = {
      isWanted: () => this.#client.connection.isOpen,
      refuse: done,
      onDeleted: () => void this.#byName.delete(name),
    };
    openTemporary(this.#client, wanted, opening, (node) => {
      this.#byName.set(name, node);
      done(node.destination);
      return true;
    });
  }

  remove(name: string, done: () => void): void {
    const handle = this.#byName.get(name)?.handle;
    this.#byName.delete(name);
    if (!handle) return done();
    handle.release();
    this.#client.context.destinations().remove(handle.name, done);
  }

  /** `mayReturn`: they stay for a while, because the client may ask for them again. */
  close(mayReturn: boolean): void {
    for (const [name, { handle }] of this.#byName)
      if (mayReturn || this.#client.context.isDraining()) handle?.release();
      else this.remove(name, () => undefined);
    this.#byName.clear();
  }
}
