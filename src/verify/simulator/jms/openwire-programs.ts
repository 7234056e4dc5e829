/** The simulated programs with ActiveMQ's client. They do the same work as those of programs.ts, on the same queues. */
import { splitAddress } from '../../../core/translation/index.ts';
import type { JmsMessage } from './jms-log.ts';
import { OpenWireSession } from './openwire-session.ts';
import { AWAY_MS_MAX, INBOX, REQUESTS, WORK, type JmsProgram, type ProgramDeps } from './programs.ts';

const [PAUSE_MS_MAX, MESSAGES_MAX, DROP_PART] = [2_500, 5, 0.03] as const;
const [XA_INBOX, XA_PAUSE_MS_MAX] = ['queue://xa-inbox', 1_000] as const;

/** Returns a function that is true while it has unfinished work, beside unanswered sends. */
type Program = (session: OpenWireSession, deps: ProgramDeps) => () => boolean;

/** Requests and plain messages in bursts, as from several threads. */
const requester: Program = (session, { clock, log, random, isFinishing }) => {
  const { connection } = session;
  const replyTo = `temp-queue://${connection.id}:1`;
  const burst = (): void => {
    if (isFinishing()) return;
    for (
      let n = random.below(MESSAGES_MAX);
      n >= 0 && connection.isOpen && session.unanswered < MESSAGES_MAX;
      n -= 1
    )
      session.send(
        log.create(
          random.chance(0.3) ? { kind: 'request', to: REQUESTS, replyTo } : { kind: 'plain', to: INBOX },
        ),
        () => undefined,
      );
    clock.after(random.unit() * PAUSE_MS_MAX, burst);
  };
  const read = (): void =>
    session.receive((_, acknowledge) => {
      acknowledge();
      read();
    });
  connection.replayed.state.push({ kind: 'DestinationInfo', destination: splitAddress(replyTo) });
  connection.onOpen = (awayMs) => {
    if (awayMs > AWAY_MS_MAX) log.abandoned.add(replyTo);
  };
  session.consume(replyTo);
  read();
  burst();
  return () => false;
};

const responder: Program = (session, { clock, log, random }) => {
  const respond = (): void =>
    session.receive((source, acknowledge) => {
      const reply = (): void =>
        session.send(log.create({ kind: 'reply', to: source.replyTo ?? '', source }), (isFull) => {
          if (isFull) return void clock.after(PAUSE_MS_MAX, reply);
          acknowledge();
          respond();
        });
      reply();
      if (random.chance(DROP_PART)) session.connection.drop();
    });
  session.consume(REQUESTS);
  respond();
  return () => false;
};

const moverFrom =
  (address: string): Program =>
  (session, { log, random }) => {
    const move = (): void =>
      session.receiveInTransaction((source) => {
        session.sendInTransaction(log.movedFrom(source, WORK));
        if (session.hasPrefetched && !random.chance(1 / MESSAGES_MAX)) move();
        else session.end(move);
        if (random.chance(DROP_PART)) session.connection.drop();
      });
    session.consume(address);
    move();
    return () => false;
  };

/** Repeats a transaction until it knows that it is committed. */
const batchSender: Program = (session, { clock, log, random, isFinishing }) => {
  let batch: readonly JmsMessage[] = [];
  const send = (): void => {
    if (batch.length === 0 && isFinishing()) return;
    if (batch.length === 0)
      batch = Array.from({ length: 1 + random.below(MESSAGES_MAX) }, () =>
        log.create({ kind: 'plain', to: INBOX }),
      );
    for (const message of batch) session.sendInTransaction(message);
    session.end((isCommitted) => {
      if (isCommitted) batch = [];
      clock.after(random.unit() * PAUSE_MS_MAX, send);
    });
  };
  send();
  return () => batch.length > 0;
};

/** It repeats nothing and sets no duplicate IDs, so a branch that is committed twice shows. */
const xaSender: Program = (session, { clock, log, random, isFinishing }) => {
  const create = (): JmsMessage => log.create({ kind: 'plain', to: XA_INBOX });
  const send = (): void => {
    if (isFinishing()) return;
    for (let n = random.below(MESSAGES_MAX); n >= 0; n -= 1) session.sendInTransaction(create());
    session.end(() => clock.after(random.unit() * XA_PAUSE_MS_MAX, send), create);
  };
  send();
  return () => false;
};

/** Two programs compete for the messages of one queue. */
export const xaPrograms = (
  depsOf: (clientId: string) => ProgramDeps,
): readonly JmsProgram<OpenWireSession['connection']>[] =>
  Object.entries({ sender: xaSender, mover: moverFrom(XA_INBOX), rival: moverFrom(XA_INBOX) }).flatMap(
    ([name, program]) => {
      const deps = depsOf(`xa-${name}`);
      const session = new OpenWireSession(deps, 'xa');
      program(session, deps);
      const isIdle = (): boolean => !session.isInTransaction;
      return [session.connection, session.xa?.second ?? []]
        .flat()
        .map((connection) => ({ connection, isIdle }));
    },
  );

export const openWirePrograms = (
  depsOf: (clientId: string) => ProgramDeps,
): readonly JmsProgram<OpenWireSession['connection']>[] =>
  Object.entries({ requester, responder, mover: moverFrom(INBOX), batches: batchSender }).map(
    ([name, program]) => {
      const deps = depsOf(`openwire-${name}`);
      const session = new OpenWireSession(deps);
      const isBusy = program(session, deps);
      return { connection: session.connection, isIdle: () => session.unanswered === 0 && !isBusy() };
    },
  );
