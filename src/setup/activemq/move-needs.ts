/** Reports what `lockstep move` will need from this broker, while there is still time to provide it. Source: docs/reference/move.md. */
import { ACTIVEMQ_FAMILY_PREFIX, matchesActiveMqPattern } from '../../base/index.ts';
import type { Rule } from '../../core/access/index.ts';
import type { ImportedConnectors } from './connectors.ts';
import type { ImportContext } from './context.ts';

const RECEIPTS = ['lockstep', 'move'];

const coversReceipts = ({ effect, filter }: Rule): boolean =>
  effect === 'allow' &&
  filter.startsWith(ACTIVEMQ_FAMILY_PREFIX) &&
  matchesActiveMqPattern(RECEIPTS, filter.slice(ACTIVEMQ_FAMILY_PREFIX.length).split('.'));

export function reportMoveNeeds(
  context: ImportContext,
  { protocols }: ImportedConnectors,
  rules: readonly Rule[],
): void {
  const { broker } = context;
  if (protocols.size > 0 && !protocols.has('openwire'))
    broker.remark(
      'loss',
      "lockstep move needs OpenWire at both brokers. Add a tcp:// connector to ActiveMQ, which needs a restart, and turn on the pair's listeners.openwire",
    );
  if (protocols.has('mqtt'))
    broker.remark('loss', 'retained MQTT messages do not move. Publish them again to the pair');
  if (context.plugins('authorizationPlugin').length > 0 && !rules.some(coversReceipts))
    broker.remark(
      'loss',
      'no entry covers lockstep.move.>, which lockstep move needs in both brokers. Add one with read, write and admin for its user, restart ActiveMQ, and import again',
    );
}
