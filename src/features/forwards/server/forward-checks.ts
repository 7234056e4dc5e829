/** Checks the forwards from this machine. Otherwise a firewall that knows only one server is noticed at a takeover. */
import { okFinding, warningFinding, type Finding } from '../../../core/doctor/index.ts';
import { kindOfForward } from '../core/index.ts';
import { checkReachable } from '../io/index.ts';
import type { Profile } from '../../../profile/index.ts';

type Forwards = Profile['forwards'];

/** Checks whether this server can reach the other systems. Sends nothing. */
export async function checkForwardReachability(
  forwards: Forwards,
  check = checkReachable,
): Promise<Finding[]> {
  const targets = Object.entries(forwards).flatMap(([name, forward]) =>
    forward.to.map((address) => ({ name, forward, address })),
  );
  const results = await Promise.all(
    targets.map(async (target) => ({ ...target, failure: await check(target) })),
  );
  const reached = new Set(results.flatMap(({ name, failure }) => (failure === null ? name : [])));
  const found = results.flatMap(({ name, forward, failure }) =>
    // The standby of another pair keeps its ports closed.
    failure === null ||
    (kindOfForward(forward) === 'amqp' && reached.has(name) && failure.isPortClosed === true)
      ? []
      : warningFinding(
          'forwards',
          `Forward ${name}: ${failure.why}. While this server is active, messages for this address stay queued.`,
          'Start the other system, or allow the connection from both servers in its firewall.',
        ),
  );
  if (targets.length === 0 || found.length > 0) return found;
  return [okFinding('forwards', 'All systems to which messages are forwarded can be reached.')];
}
