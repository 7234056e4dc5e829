/**
 * Runs the simulator's JMS programs and their checkers on real AMQP and OpenWire connections, beside a STOMP script. They
 * use queues, transactions, a durable subscription and a temporary queue, and now and then fail a message or leave.
 */
import { connect } from 'node:net';
import type { ServerName } from '../../src/base/index.ts';
import type { Broker } from '../../src/core/broker/index.ts';
import { SystemClock } from '../../src/io/system/index.ts';
import type { Checker } from '../../src/verify/simulator/checkers/checker.ts';
import { jmsNothingLost } from '../../src/verify/simulator/checkers/jms-nothing-lost.ts';
import { jmsRedeliveriesMarked } from '../../src/verify/simulator/checkers/jms-redeliveries-marked.ts';
import { jmsRepliesArrive } from '../../src/verify/simulator/checkers/jms-replies-arrive.ts';
import { jmsStoredOnce } from '../../src/verify/simulator/checkers/jms-stored-once.ts';
import { jmsTransactions } from '../../src/verify/simulator/checkers/jms-transactions.ts';
import type { JmsDeps } from '../../src/verify/simulator/jms/failover-connection.ts';
import { JmsLog, type JmsQueued } from '../../src/verify/simulator/jms/jms-log.ts';
import type { OpenWireConnection } from '../../src/verify/simulator/jms/openwire-connection.ts';
import { openWirePrograms } from '../../src/verify/simulator/jms/openwire-programs.ts';
import { jmsPrograms, type JmsProgram } from '../../src/verify/simulator/jms/programs.ts';
import { SimRandom } from '../../src/verify/simulator/time/sim-random.ts';
import type { ChaosPair } from './chaos-pair.ts';
import { StompScript } from './stomp-script.ts';

type Stage = Pick<ChaosPair, 'pair' | 'jmsPorts'>;
export type JmsCounts = Readonly<Record<'accepted' | 'commits' | 'receipts', number>>;

/** With shorter pauses, the consumers would fall behind. */
const PAUSE_MS_MAX = 400;
/** Longer than the longest delay of a redelivery. */
const DRAIN_MS = 90_000;

export class JmsLoad {
  readonly violations: string[] = [];
  readonly #stage: Stage;
  readonly #log: JmsLog;
  readonly #checkers: readonly Checker[];
  readonly #programs: readonly (JmsProgram | JmsProgram<OpenWireConnection>)[];
  readonly #stomp: StompScript;
  #isFinishing = false;

  constructor(stage: Stage, seed: number) {
    this.#stage = stage;
    this.#log = new JmsLog({
      note: () => undefined,
      onDelivery: (event) =>
        this.violations.push(...this.#checkers.flatMap((checker) => checker.onJmsDelivery?.(event) ?? [])),
      reportViolation: (what) => this.violations.push(what),
    });
    this.#checkers = [
      jmsNothingLost,
      jmsStoredOnce,
      jmsTransactions,
      jmsRedeliveriesMarked,
      jmsRepliesArrive,
    ].map((make) => make({ jms: this.#log }));
    const deps = {
      clock: new SystemClock(),
      random: new SimRandom(seed),
      ports: { primary: portOf(stage, 'primary'), secondary: portOf(stage, 'secondary') },
      log: this.#log,
      isFinishing: () => this.#isFinishing,
    };
    const depsOf = (clientId: string) => ({ ...deps, clientId });
    this.#programs = [...jmsPrograms(depsOf, PAUSE_MS_MAX), ...openWirePrograms(depsOf)];
    this.#stomp = new StompScript(deps.ports, deps.isFinishing, (what) => this.violations.push(what));
    for (const { connection } of this.#programs) connection.start();
  }

  get counts(): JmsCounts {
    const { 'messages accepted': accepted = 0, commits = 0 } = this.#log.counts();
    return { accepted, commits, receipts: this.#stomp.receipts };
  }

  /** True if all AMQP and OpenWire programs are connected. */
  get isConnected(): boolean {
    return this.#programs.every(({ connection }) => connection.isOpen);
  }

  /** Waits for one more commit, and then until the programs have consumed everything. */
  async finish(): Promise<void> {
    const until = (what: string, isSo: () => boolean): Promise<true> =>
      this.#stage.pair.until(what, async () => isSo() || null, DRAIN_MS);
    const { commits } = this.counts;
    await until('another commit with AMQP', () => this.counts.commits > commits);
    await until('a receipt with STOMP', () => this.#stomp.receipts > 0);
    this.#isFinishing = true;
    await until('each STOMP message that has a receipt', () => this.#stomp.isDrained);
    await until('the outcomes of all AMQP messages', () =>
      this.#programs.every(({ connection, isIdle }) => connection.isOpen && isIdle()),
    );
    // `checkStored` says which messages are missing. They may be dead letters.
    for (let seen = -1; this.#endViolations(new Map()).length > 0 && this.#progress() > seen;) {
      seen = this.#progress();
      await until('another AMQP message', () => this.#progress() > seen).catch(() => undefined);
    }
    this.end();
  }

  end(): void {
    for (const { connection } of this.#programs) connection.stop();
    this.#stomp.stop();
  }

  /** Compares what the programs have sent and seen with the last state of a server. */
  checkStored(broker: Broker): void {
    const queued = this.#log.findQueued(broker, []);
    this.violations.push(...this.#endViolations(queued));
    for (const [{ id, isAccepted, isAcknowledged, kind }, place] of queued)
      if (place === 'queued' && isAccepted && !isAcknowledged && kind !== 'reply')
        this.violations.push(`${id} stays in its queue, although that has a consumer`);
  }

  #progress(): number {
    return this.#log.messages.filter(({ isAcknowledged }) => isAcknowledged).length;
  }

  #endViolations(queued: JmsQueued): string[] {
    return this.#checkers.flatMap((checker) => checker.onJmsEnd?.(queued) ?? []);
  }
}

const portOf = ({ pair, jmsPorts }: Stage, name: ServerName): JmsDeps['ports'][ServerName] => ({
  connect({ data, closed }, protocol) {
    const socket = connect({
      host: pair.hosts[name].host,
      port: jmsPorts[protocol === undefined || protocol === 'mqtt' ? 'amqp' : protocol][name],
      noDelay: true,
    });
    socket
      .on('error', () => undefined)
      .on('data', data)
      .on('close', closed);
    return {
      send: (bytes) => void socket.write(bytes),
      close: () => void socket.off('close', closed).destroy(),
      // Only the simulator can see that side, and these checkers don't ask.
      atServer: () => ({ closedAt: null, silentMs: 0 }),
    };
  },
});
