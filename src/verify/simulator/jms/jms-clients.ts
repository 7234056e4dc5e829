/** The JMS clients of a run. */
import { isDeadLetterQueue, type Broker } from '../../../core/broker/index.ts';
import type { AmqpOptions } from '../../../runtime/connections/index.ts';
import type { SimClientDeps } from '../clients/sim-client.ts';
import { defaultAmqp, type SimPair } from '../pair/sim-pair.ts';
import { RoutingModel } from './routing-model.ts';
import { RoutingProgram } from './routing-program.ts';
import type { SimRandom } from '../time/sim-random.ts';
import { consumerMix } from './consumer-mix.ts';
import { IDLE_TIMEOUT_MS, type FailoverConnection } from './failover-connection.ts';
import { groupPrograms } from './group-programs.ts';
import { JmsLog, type JmsLogEvents } from './jms-log.ts';
import { openWirePrograms, xaPrograms } from './openwire-programs.ts';
import { jmsPrograms, type JmsProgram, type ProgramDeps } from './programs.ts';

/**
 * `hasPrograms`: false if the run has only the failing programs of orders/. `mixRandom`: null without consumer-mix.ts.
 * `xaRandom`: null without XA. `routingRandom`: null without the program for AMQP 0-9-1.
 */
export type JmsPlan = Readonly<{
  random: SimRandom;
  amqp: AmqpOptions;
  hasPrograms: boolean;
  mixRandom: SimRandom | null;
  xaRandom: SimRandom | null;
  routingRandom: SimRandom | null;
}>;

/** With little credit, the servers keep few IDs for duplicate detection. */
export const drawJmsPlan = (
  random: SimRandom,
  hasPrograms: boolean,
  extras: Pick<JmsPlan, 'mixRandom' | 'xaRandom' | 'routingRandom'>,
): JmsPlan => ({
  random,
  ...extras,
  hasPrograms,
  amqp: {
    ...defaultAmqp,
    idleTimeout: IDLE_TIMEOUT_MS,
    credit: random.oneOf([2, 20, defaultAmqp.credit]),
    transactionTimeout: random.oneOf([3_000, defaultAmqp.transactionTimeout]),
    frameSizeMax: random.oneOf([512, defaultAmqp.frameSizeMax]),
  },
});

export type JmsClientsDeps = Readonly<{
  pair: SimPair;
  hasPrograms: boolean;
  mixRandom: SimRandom | null;
  xaRandom: SimRandom | null;
  routingRandom: SimRandom | null;
  client: (clientId: string, random?: SimRandom) => SimClientDeps;
  events: JmsLogEvents;
}>;

type Connection = Pick<FailoverConnection, 'isOpen' | 'start' | 'stop' | 'drop'>;

export class JmsClients {
  readonly log: JmsLog;
  readonly routing: RoutingModel | null;
  readonly #programs: readonly JmsProgram<Connection>[];
  #phase: 'sending' | 'finishing' | 'stopped' = 'sending';

  constructor(deps: JmsClientsDeps) {
    this.log = new JmsLog(deps.events);
    const depsOf = (clientId: string, random?: SimRandom): ProgramDeps => ({
      ...deps.client(clientId, random),
      log: this.log,
      isFinishing: () => this.#phase !== 'sending',
    });
    const { xaRandom, routingRandom } = deps;
    const routing = (this.routing = routingRandom && new RoutingModel());
    const router = routingRandom && routing && new RoutingProgram(depsOf('routing', routingRandom), routing);
    this.#programs = [
      ...(router === null ? [] : [{ connection: router, isIdle: router.isIdle }]),
      ...(deps.hasPrograms
        ? [...jmsPrograms(depsOf), ...groupPrograms(depsOf), ...openWirePrograms(depsOf)]
        : []),
      ...(deps.mixRandom === null ? [] : [consumerMix(depsOf('openwire-mix', deps.mixRandom), deps.pair)]),
      ...(xaRandom === null ? [] : xaPrograms((clientId) => depsOf(clientId, xaRandom))),
    ];
  }

  get connections(): readonly Connection[] {
    return this.#programs.map(({ connection }) => connection);
  }

  /** Stops creating messages. Those without an outcome are still sent. */
  finish(): void {
    this.#phase = 'finishing';
  }

  stop(): void {
    this.#phase = 'stopped';
    for (const connection of this.connections) connection.stop();
  }

  /** Returns what the programs still have to do; null if they are connected and have consumed everything. */
  workLeft({ queues }: Pick<Broker, 'queues'>): string | null {
    if (this.#phase === 'stopped') return null;
    const busy = this.#programs.filter(({ connection, isIdle }) => !connection.isOpen || !isIdle()).length;
    if (busy > 0) return `${busy} JMS programs wait`;
    const replies = this.log.replyAddress?.replace('temp-queue://', 'temp/');
    const waiting = queues
      .all()
      .filter(
        ({ name, origin }) =>
          origin === 'automatic' ||
          origin === 'subscription' ||
          name === replies ||
          name.startsWith('temp/ID:'),
      )
      .find(({ name, queue }) => queue.length > 0 && !isDeadLetterQueue(name));
    return waiting === undefined ? null : `${waiting.queue.length} messages wait in ${waiting.name}`;
  }
}
