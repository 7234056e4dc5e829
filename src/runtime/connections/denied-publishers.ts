/** Remembers the MQTT 3.1.1 clients that were disconnected for a message that the rules deny. They can't tell why. */
import type { Clock } from '../../base/index.ts';
import type { Access, ClientIdentity } from '../access/index.ts';
import type { DeniedPublisher } from '../../reports/index.ts';

const CLIENTS_MAX = 10;
const TEXT_LENGTH_MAX = 200;
/** Longer than the usual pause between a client's attempts. */
const KEPT_MS = 600_000;

export class DeniedPublishers {
  readonly #access: Access;
  readonly #clock: Clock;
  /** By client ID, the latest last. */
  readonly #denials = new Map<string, Readonly<{ identity: ClientIdentity; topic: string; at: number }>>();

  constructor(access: Access, clock: Clock) {
    this.#access = access;
    this.#clock = clock;
  }

  record(identity: ClientIdentity, topic: string): void {
    this.#denials.delete(identity.clientId);
    const [oldest] = this.#denials.keys();
    if (oldest !== undefined && this.#denials.size === CLIENTS_MAX) this.#denials.delete(oldest);
    this.#denials.set(identity.clientId, { identity, topic, at: this.#clock.now() });
  }

  /** Returns the recent ones whose topic the rules still deny. */
  list(): DeniedPublisher[] {
    return [...this.#denials.values()]
      .filter(
        ({ identity, topic, at }) =>
          this.#clock.now() - at < KEPT_MS && !this.#access.mayPublish(identity, topic),
      )
      .map(({ identity: { clientId, user }, topic }) => ({
        clientId: clientId.slice(0, TEXT_LENGTH_MAX),
        user,
        topic: topic.slice(0, TEXT_LENGTH_MAX),
      }));
  }
}
