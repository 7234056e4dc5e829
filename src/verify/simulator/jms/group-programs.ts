/** JMS programs with message groups: a producer with a busy group and quiet ones, and two workers that fall behind at times. */
import { FailoverConnection } from './failover-connection.ts';
import type { JmsProgram, ProgramDeps } from './programs.ts';
import { JmsReceiver } from './receiver.ts';
import { JmsSender } from './sender.ts';

const QUEUE = 'queue://groups';
const GROUPS = ['busy', 'busy', 'busy', 'quiet', 'other'];
const [SEND_MS_MAX, PAUSE_MS_MAX, PAUSE_CHANCE] = [400, 4_000, 0.1];

export function groupPrograms(depsOf: (clientId: string) => ProgramDeps): readonly JmsProgram[] {
  const attaching = new Set<ProgramDeps>();
  return [
    producer(depsOf('jms-groups')),
    ...[1, 2].map((n) => worker(depsOf(`jms-group-worker-${n}`), attaching)),
  ];
}

/** Waits for each outcome, so that the queue has the accepted messages in the order of their numbers. */
function producer(deps: ProgramDeps): JmsProgram {
  const sender = new JmsSender();
  const connection = new FailoverConnection(deps, (session) => {
    sender.attach(session);
    session.later(SEND_MS_MAX, function send() {
      if (deps.isFinishing()) return;
      if (sender.unsettled === 0)
        sender.send(deps.log.create({ kind: 'plain', to: QUEUE, groupId: deps.random.oneOf(GROUPS) }));
      session.later(SEND_MS_MAX, send);
    });
  });
  return { connection, isIdle: () => sender.unsettled === 0 };
}

function worker(deps: ProgramDeps, attaching: Set<ProgramDeps>): JmsProgram {
  const { log, random } = deps;
  const connection = new FailoverConnection(deps, (session) => {
    attaching.add(deps);
    log.workersSince = Infinity;
    const receiver = new JmsReceiver(session, { address: QUEUE }, () => {
      attaching.delete(deps);
      if (attaching.size === 0) log.workersSince = log.messages.length;
    });
    const consume = (): void =>
      receiver.next((delivery) => {
        receiver.acknowledge(delivery);
        session.later(!deps.isFinishing() && random.chance(PAUSE_CHANCE) ? PAUSE_MS_MAX : 0, consume);
      });
    consume();
  });
  return { connection, isIdle: () => true };
}
