/** Publishes messages of this server itself, like those of a client with QoS 1. */
import type { Clock } from '../base/index.ts';
import { NO_PROPERTIES, type Refused } from '../core/broker/index.ts';
import { serves } from '../core/pair/index.ts';
import type { ServerCore } from '../runtime/server/index.ts';

const CHECK_MS = 20;

/** Calls one of the callbacks, or none if this server stops being active first. */
export type InternalPublish = (
  topic: string,
  payload: Uint8Array,
  callbacks: Readonly<{ stored: () => void; refused: (refusal: Refused) => void }>,
) => void;

export function createInternalPublish(server: ServerCore, clock: Clock): InternalPublish {
  const { admission, connections, declarations, pair, replication } = server;
  const publish: InternalPublish = (address, bytes, callbacks) => {
    // As for clients: no message may miss a queue that is about to be declared.
    if (!connections.isOpen || declarations.isThrottling())
      return void clock.after(CHECK_MS, () => {
        if (serves(pair.state)) publish(address, bytes, callbacks);
      });
    const payload = Buffer.from(bytes);
    const content = admission.admit(
      { address, payload, qos: 1, isRetained: false, properties: NO_PROPERTIES, expiresAt: null },
      '',
      connections.now(),
    );
    if ('reason' in content) return callbacks.refused(content);
    if (connections.spaceGate.isFullFor(content)) return callbacks.refused(admission.whyRefused(content));
    replication.pipeline.propose({ type: 'publish', from: null, ...content }, ({ type }) =>
      type === 'published' ? callbacks.stored() : callbacks.refused(admission.whyRefused(content)),
    );
  };
  return publish;
}
