/** The AMQP protocol in one server: the data that its connections share. */
import type { Connection } from '../connection.ts';
import type { ConnectionContext } from '../connection-context.ts';
import type { Protocol, ProtocolHandler } from '../protocol-handler.ts';
import type { AmqpClient, AmqpService } from './amqp-service.ts';
import { FormatGate, type AmqpFormats } from './format-gate.ts';
import type { AmqpOptions } from './options.ts';

export type AmqpProtocolDeps = Readonly<{
  options: AmqpOptions;
  /** False if this server has no AMQP listener. Its stores then keep their format. */
  isEnabled: boolean;
  formats: AmqpFormats;
}>;

export class AmqpProtocol implements Protocol, AmqpService {
  readonly #deps: AmqpProtocolDeps;
  readonly #gate: FormatGate;
  readonly #byContainer = new Map<string, AmqpClient[]>();

  constructor(deps: AmqpProtocolDeps, context: ConnectionContext) {
    this.#deps = deps;
    this.#gate = new FormatGate({ ...context, formats: deps.formats, onChange: () => undefined });
  }

  get whyNot(): string | null {
    return this.#gate.whyNot;
  }

  get size(): number {
    return [...this.clients()].length;
  }

  *clients(): Iterable<AmqpClient> {
    for (const clients of this.#byContainer.values()) yield* clients;
  }

  clientsOf(containerId: string): readonly AmqpClient[] {
    return this.#byContainer.get(containerId) ?? [];
  }

  createHandler(connection: Connection): ProtocolHandler {
    return {
      mustWait: false,
      bufferedBytes: 0,
      receive: () => undefined,
      read: () => connection.close({ type: 'serverStops' }),
      deliver: () => undefined,
      closeActionFor: () => ({ finalBytes: null, error: null }),
      ended: () => undefined,
    };
  }

  claimed(): void {
    if (this.#deps.isEnabled) this.#gate.claimed();
  }

  end(): void {
    this.#gate.end();
  }
}
