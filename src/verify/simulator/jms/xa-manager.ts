/**
 * A transaction manager for one session. It has a second connection, which joins some branches and ends others, as a recovery
 * would. The first connection then never learns of their end, and replays them at each failover.
 */
import { TRANSACTION, xidFrom, xidText, type XaTransactionId } from '../../../core/openwire/index.ts';
import type { JmsDeps } from './failover-connection.ts';
import { IN_DOUBT, OpenWireConnection, type Request } from './openwire-connection.ts';

const PARTS = { onePhase: 0.15, joins: 0.4, recovers: 0.2, rollsBack: 0.15, pausesReplay: 0.4 } as const;
/** A branch stays joined or prepared for up to this long, so that faults meet it. */
const DECISION_MS_MAX = 600;
/** Of the commands of branches that a connection has not ended itself. */
const REPLAYED_MAX = 40;

/** `refusal`: as for a local transaction. */
type Done = (isCommitted: boolean, refusal: string | null) => void;

export class XaManager {
  readonly second: OpenWireConnection;
  readonly #deps: JmsDeps;
  readonly #first: OpenWireConnection;
  #count = 0;

  constructor(deps: JmsDeps, first: OpenWireConnection) {
    this.#deps = deps;
    this.#first = first;
    this.second = new OpenWireConnection({ ...deps, clientId: `${deps.clientId}-second` });
    first.pausesReplay = this.second.pausesReplay = () => deps.random.chance(PARTS.pausesReplay);
  }

  nextId(): XaTransactionId {
    return xidFrom(`1:${Buffer.from(`${this.#deps.clientId} ${(this.#count += 1)}`).toString('hex')}:01`);
  }

  /** Ends the session's work, and then the branch. `joined`: returns a further send for the second connection, if it has one. */
  finish(id: XaTransactionId, joined: (connection: OpenWireConnection) => Request | null, done: Done): void {
    const { clock, random } = this.#deps;
    const complete = (): void => {
      if (!random.chance(PARTS.onePhase)) return this.#prepare(id, done);
      this.#first.request(
        () => step(id, 'commit'),
        (refusal) => {
          this.#forget(id);
          done(refusal === null, refusal);
        },
        'inDoubt',
      );
    };
    this.#ask(this.#first, id, 'end', () => {
      const send = random.chance(PARTS.joins) ? joined(this.second) : null;
      if (send === null) return complete();
      for (const command of [step(id, 'begin'), send]) this.second.track(this.second.numbered(command));
      this.#ask(this.second, id, 'end', () => clock.after(random.unit() * DECISION_MS_MAX, complete));
    });
  }

  #prepare(id: XaTransactionId, done: Done): void {
    const { clock, log, random } = this.#deps;
    const decide = (
      connection: OpenWireConnection,
      name: 'commitPrepared' | 'rollback',
      refusal: string | null,
    ): void =>
      this.#ask(connection, id, name, () => {
        if (connection === this.#first) this.#forget(id);
        done(name === 'commitPrepared', refusal);
      });
    const voted = (refusal: string | null): void => {
      if (refusal !== null) return decide(this.#first, 'rollback', refusal);
      log.prepared += 1;
      const name = random.chance(PARTS.rollsBack) ? 'rollback' : 'commitPrepared';
      clock.after(random.unit() * DECISION_MS_MAX, () =>
        random.chance(PARTS.recovers)
          ? this.#recover(id, () => decide(this.second, name, null))
          : decide(this.#first, name, null),
      );
    };
    this.#first.request(() => step(id, 'prepare'), voted, 'replayed');
  }

  #recover(id: XaTransactionId, then: () => void): void {
    const { clientId, log } = this.#deps;
    this.second.request(
      () => ({ kind: 'TransactionInfo', step: TRANSACTION.recover }),
      (_, answer) => {
        if (answer?.kind !== 'DataArrayResponse' || !answer.xids.some((one) => xidText(one) === xidText(id)))
          log.events.reportViolation(`the recovery of ${clientId} does not find its prepared branch`);
        then();
      },
    );
  }

  /** For the steps that are never refused. */
  #ask(
    connection: OpenWireConnection,
    id: XaTransactionId,
    name: 'end' | 'commitPrepared' | 'rollback',
    then: () => void,
  ): void {
    const { clientId, log } = this.#deps;
    const { transaction: replayed } = connection.replayed;
    const isKnown = replayed.some((command) => isOf(command, id));
    connection.request(
      () => step(id, name),
      (refusal) => {
        if (refusal !== null && refusal !== IN_DOUBT)
          log.events.reportViolation(`${clientId} can't ${name}: ${refusal}`);
        then();
      },
      isKnown ? 'replayed' : 'repeated',
    );
  }

  #forget(id: XaTransactionId): void {
    this.#first.replayed.transaction = this.#first.replayed.transaction.filter(
      (command) => !isOf(command, id),
    );
    for (const { replayed } of [this.#first, this.second]) {
      const begins = (command: Request): boolean =>
        command.kind === 'TransactionInfo' && command.step === TRANSACTION.begin;
      const kept = replayed.transaction.slice(-REPLAYED_MAX);
      replayed.transaction = kept.slice(Math.max(kept.findIndex(begins), 0));
    }
  }
}

const step = (transactionId: XaTransactionId, name: keyof typeof TRANSACTION): Request => ({
  kind: 'TransactionInfo',
  transactionId,
  step: TRANSACTION[name],
});

const isOf = (command: Request, id: XaTransactionId): boolean =>
  'transactionId' in command && command.transactionId === id;
