/** Ends sessions for an operator, with everything that is queued for them, and disconnects their clients. */
import { namedActor } from '../../core/broker/index.ts';
import type { ClientRegistry } from './client-registry.ts';
import type { ConnectionContext } from './connection-context.ts';
import { willOperation } from './mqtt/wills-and-expiry.ts';

/** Maximum number of sessions that are ended at the same time. The others follow. */
const END_BATCH_MAX = 200;

/** `registries`: the clients of each protocol. */
export type EndSessionsDeps = Pick<ConnectionContext, 'broker' | 'pairClock' | 'propose' | 'isCurrent'> &
  Readonly<{ registries: readonly ClientRegistry[]; operator: string }>;

/**
 * Calls `done` when this is committed, but not if this server stops being active first. Source: MQTT 5.0 §3.1.3.2.2: a
 * will waits no longer than its session.
 */
export function endSessions(clientIds: readonly string[], deps: EndSessionsDeps, done: () => void): void {
  const { registries, pairClock, propose } = deps;
  const at = pairClock.now();
  for (const clientId of clientIds.slice(0, END_BATCH_MAX)) {
    for (const clients of registries) clients.get(clientId)?.close({ type: 'sessionEnded' });
    propose(willOperation(deps, clientId, at), null);
    const op = { type: 'closeSession', clientId, at, expirySeconds: 0 } as const;
    deps.broker.trail?.attribute(op, { actor: namedActor('operator', deps.operator) });
    propose(op, null);
  }
  const others = clientIds.slice(END_BATCH_MAX);
  propose({ type: 'barrier' }, () => (others.length === 0 ? done() : endSessions(others, deps, done)));
}
