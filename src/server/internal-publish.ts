/** Publishes messages of this server itself, like those of a client with QoS 1. */
import { NO_PROPERTIES } from '../core/broker/index.ts';
import type { Replication } from '../runtime/replication/index.ts';

/** `done`: called when the message is committed; never called if this server stops being active first. */
export type InternalPublish = (topic: string, payload: Uint8Array, done: () => void) => void;

export const createInternalPublish =
  ({ pipeline }: Pick<Replication, 'pipeline'>): InternalPublish =>
  (address, payload, done) =>
    pipeline.propose(
      {
        type: 'publish',
        address,
        payload: Buffer.from(payload),
        qos: 1,
        isRetained: false,
        properties: NO_PROPERTIES,
        expiresAt: null,
        from: null,
      },
      done,
    );
