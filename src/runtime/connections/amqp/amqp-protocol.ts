/** Both versions of AMQP in one server. The output of AMQP 1.0 waits, so that all outcomes of one commit share their frames. */
import type { AmqpConnection } from '../../../core/amqp/index.ts';
import type { JmsHandlerDeps } from '../jms/jms-handler.ts';
import type { WireProtocol } from '../jms/jms-service.ts';
import { Amqp091Handler } from '../amqp091/amqp091-handler.ts';
import { Switchover } from '../jms/switchover.ts';
import { AmqpHandler } from './amqp-handler.ts';

export function amqpProtocol(deps: JmsHandlerDeps): WireProtocol {
  const unflushed = new Set<AmqpConnection>();
  let isScheduled = false;
  const flush = (): void => {
    if (unflushed.size === 0) return;
    for (const engine of unflushed) engine.flush();
    unflushed.clear();
  };
  // Most output is flushed sooner: after the frames of its client, or after a commit.
  const onOutput = (engine: AmqpConnection): void => {
    unflushed.add(engine);
    if (isScheduled) return;
    isScheduled = true;
    deps.context.clock.soon(() => {
      isScheduled = false;
      flush();
    });
  };
  const switchover = new Switchover(deps);
  return {
    createHandler: (connection) =>
      new AmqpHandler(connection, deps, onOutput, () => new Amqp091Handler(connection, deps, switchover)),
    delivered: flush,
    drain: () => switchover.begin(),
    collectSends: () => switchover.collectSends(),
    undrained: () => switchover.end(),
    end: () => switchover.end(),
  };
}
