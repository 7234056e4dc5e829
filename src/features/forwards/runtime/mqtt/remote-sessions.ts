/**
 * The sessions of a forward at other brokers, when its destination changes. A new address may lead to the same broker,
 * so only a connection shows whether the forward has left a session. Such a session may still hold packet identifiers
 * of QoS 2, and would take new messages for repetitions. So a forward that returns to it starts clean.
 */
import { kindOfForward } from '../../core/index.ts';
import type { ForwardTarget } from '../../ports.ts';
import type { StoredForwardState } from '../forward-metadata.ts';
import { forwardClientId } from './broker-connection.ts';
import { hostOf } from '../remote-stream.ts';

const LEFT_MAX = 8;

type Sessions = Pick<StoredForwardState, 'session' | 'leftSessions'>;

/** Returns the name of the session, for people too; empty if the destination is no broker. */
export function sessionNameOf(target: ForwardTarget, pair: string): string {
  const { forward } = target;
  if (kindOfForward(forward) !== 'mqtt') return '';
  return `${forwardClientId(target, pair)} at ${forward.to.map(hostOf).sort().join(', ')}`;
}

/** True if the broker must forget the session of this name first. */
export const isStaleSession = (
  { leftSessions }: Sessions,
  name: string,
  { forward }: ForwardTarget,
): boolean => leftSessions.includes(name) && (forward.mqtt.qos === '2' || forward.back.qos === '2');

/**
 * Returns the sessions after a connection to the one of this name. `isPresent`: the broker has continued a session.
 * `left`: the session that the forward has left with this connection; otherwise null.
 */
export function sessionsAfterConnect(
  { session, leftSessions }: Sessions,
  name: string,
  isPresent: boolean,
): Readonly<{ sessions: Sessions; left: string | null }> {
  const isSame = session === name || (name !== '' && isPresent && !leftSessions.includes(name));
  const left = isSame || session === '' ? null : session;
  const all = [...leftSessions.filter((one) => one !== name), ...(left === null ? [] : [left])];
  return { sessions: { session: name, leftSessions: all.slice(-LEFT_MAX) }, left };
}
