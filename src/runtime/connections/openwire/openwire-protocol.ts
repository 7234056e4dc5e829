/** OpenWire in one server: what its connections share. */
import type { JmsHandlerDeps } from '../jms/jms-handler.ts';
import type { WireProtocol } from '../jms/jms-service.ts';
import { EarlierPrefetches } from './earlier-prefetches.ts';
import { Advisories } from './advisories.ts';
import { OpenWireHandler } from './openwire-handler.ts';
import { Switchover } from '../jms/switchover.ts';

export function openWireProtocol(deps: JmsHandlerDeps): WireProtocol {
  const [advisories, switchover] = [new Advisories(deps.context), new Switchover(deps)];
  const shared = {
    advisories,
    switchover,
    singlyRead: new WeakMap<object, number>(),
    earlierPrefetches: new EarlierPrefetches(),
  };
  return {
    createHandler: (connection) => new OpenWireHandler(connection, deps, shared),
    drain: () => switchover.begin(),
    collectSends: () => switchover.collectSends(),
    undrained: () => switchover.end(),
    end: () => {
      switchover.end();
      advisories.clear();
    },
  };
}
