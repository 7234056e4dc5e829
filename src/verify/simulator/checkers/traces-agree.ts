/**
 * Checks that the trace of each message says nothing that its clients, operators and destinations have not done, and leaves
 * out nothing that they have, unless it names a takeover. Source: docs/operate/trace.md.
 */
import { required } from '../../../base/index.ts';
import { isInternalAddress, queueAddress, type Broker } from '../../../core/broker/index.ts';
import type { Entry } from '../../../core/replication/index.ts';
import type { TraceEvent } from '../../../core/trace/index.ts';
import type { ClientActions } from '../clients/client-actions.ts';
import type { JmsCopy, JmsTransaction } from '../jms/jms-log.ts';
import { OPERATOR } from '../orders/order-operator.ts';
import type { Checker, CheckerView, InvariantViolation } from './checker.ts';
import { traceHistory, type TracedSend } from './traced-history.ts';

const guarantee = 'each trace agrees with what the clients did';

export function tracesAgree(view: CheckerView): Checker {
  const { pair, actions } = view;
  if (actions === null) return { guarantee };
  const entries: Entry[] = [];
  /** A JMS program may see one delivery several times, so only the first counts. */
  const seen = (clientId: string, name: string): null => {
    if (!actions.has(clientId, 'received', name)) actions.note(clientId, 'received', name);
    return null;
  };
  return {
    guarantee,
    onCommit: ({ me }, { seq }) => {
      const { disk } = pair.machines[me];
      const { journal } = disk.contentOf(required(disk.current, 'the present store'));
      while (entries.length < seq)
        entries.push(required(journal.entries[entries.length - journal.start.last.seq], 'a committed entry'));
      return null;
    },
    onJmsDelivery: ({ clientId, copy }) => seen(clientId, copy.message.id),
    onOrder: ({ clientId, order }) => seen(clientId, order.message.id),
    onEnd: () => new Comparison(view, actions, entries).violation(),
  };
}

const eventText = ({ type, queue, by }: TraceEvent): string =>
  [type, queue?.name, by?.name].filter(Boolean).join(' ');
const has = ({ events }: TracedSend, ...types: TraceEvent['type'][]): boolean =>
  events.some(({ type }) => types.includes(type));

class Comparison {
  readonly #view: CheckerView;
  readonly #actions: ClientActions;
  readonly #traces: readonly TracedSend[];
  readonly #broker: Broker;
  readonly #byName = new Map<string, TracedSend[]>();
  /** By their texts. */
  readonly #copies = new Map<string, JmsCopy>();
  readonly #transactions = new Map<string, JmsTransaction>();

  constructor(view: CheckerView, actions: ClientActions, entries: readonly Entry[]) {
    this.#view = view;
    this.#actions = actions;
    ({ traces: this.#traces, broker: this.#broker } = traceHistory(entries));
    for (const trace of this.#traces)
      this.#byName.set(trace.name, [...(this.#byName.get(trace.name) ?? []), trace]);
    for (const log of [view.jms, view.orders?.log.jms]) {
      for (const copy of log?.messages.flatMap(({ copies }) => copies) ?? []) {
        this.#copies.set(copy.text, copy);
        if (copy.message.isAccepted) actions.note(copy.sender, 'accepted', copy.text);
      }
      for (const one of log?.transactions ?? [])
        for (const { text } of one.copies) this.#transactions.set(text, one);
    }
  }

  violation(): InvariantViolation {
    for (const trace of this.#traces) {
      const untrue = trace.events.find((event) => !this.#isTrue(event, trace));
      if (untrue !== undefined) return `"${eventText(untrue)}" is not true in ${this.#shown(trace.name)}`;
    }
    for (const name of this.#actions.all('accepted').keys())
      if (
        this.#byName.get(name)?.some((one) => has(one, 'queued', 'unrouted', 'duplicate', 'dropped')) !== true
      )
        return `the sending that was acknowledged is missing in ${this.#shown(name)}`;
    for (const [name, clients] of this.#actions.all('received'))
      for (const [clientId, count] of clients)
        if (!this.#hasDeliveries(name, clientId, count))
          return `${clientId} has received more than is in ${this.#shown(name)}`;
    for (const [text, { outcome }] of this.#transactions) {
      const traces = this.#traces.filter((trace) => trace.text === text);
      if (outcome === 'committed' && !traces.some((one) => has(one, 'queued', 'duplicate')))
        return `${text} was committed, but is in no queue in ${this.#shown(traces[0]?.name ?? text)}`;
    }
    return this.#compareQueues();
  }

  #isTrue({ type, by, queue, xid }: TraceEvent, trace: TracedSend): boolean {
    const [{ name, text }, { orders, forwards, managedQueue, routing }] = [trace, this.#view];
    const [copy, order] = [this.#copies.get(text), orders?.log.orders.get(name)];
    const outcome = this.#transactions.get(text)?.outcome;
    const did = (action: 'sent' | 'received' | 'acknowledged' | 'rejected'): boolean =>
      this.#actions.has(by?.name ?? '', action, name);
    const routed = routing?.messages.get(name.trimEnd());
    const isMqtt = by?.protocol === 'mqtt';
    if (type === 'unexplained' || type === 'noNotes' || type === 'notesLost') return false;
    // No log has the wills, and the messages of consumer-mix.ts.
    if (name === '') return true;
    switch (type) {
      case 'sent':
        // Workers send an order on under its name.
        if (by?.kind === 'client')
          return isMqtt ? did('sent') : (order ?? routed) !== undefined || copy?.sender === by.name;
        return by?.kind === 'server' || by?.kind === 'forward';
      case 'queued':
        return outcome !== 'rolledBack';
      case 'acknowledged':
        if (isMqtt) return did('acknowledged');
        // The shipper keeps no log, and a server acknowledges a repeat for ActiveMQ's client.
        return (
          by?.kind === 'server' ||
          copy === undefined ||
          (copy.message.isAcknowledged && (order !== undefined || did('received')))
        );
      case 'rejected':
        return !isMqtt || did('rejected');
      case 'forwarded':
        return forwards.some(
          ({ plan, destination }) => plan.kind === by?.name && destination.stored.has(name),
        );
      case 'prepared':
        return xid !== undefined && by?.protocol === 'openwire';
      case 'committed':
        return queue === undefined ? outcome !== 'rolledBack' : copy?.message.isAcknowledged === true;
      case 'aborted':
        return queue !== undefined || outcome !== 'committed';
      case 'moved':
      case 'removed':
        return by?.name === OPERATOR && order?.[type === 'moved' ? 'mayBeMoved' : 'mayBeDeleted'] === true;
      case 'purged':
        return queue?.name === managedQueue?.name;
      default:
        return true;
    }
  }

  /** A subscriber that is not durable is in no trace. */
  #hasDeliveries(name: string, clientId: string, count: number): boolean {
    const traces = this.#byName.get(name) ?? [];
    const events = traces.flatMap((trace) => trace.events);
    const deliveries = events.filter(
      ({ type, by }) => (type === 'delivered' || type === 'taken') && by?.name === clientId,
    );
    const reads = this.#view.queues.find(({ readers }) =>
      readers.some((reader) => reader.clientId === clientId),
    )?.name;
    const isTraced =
      this.#copies.has(`${name}/1`) ||
      events.some(({ queue }) => queue !== undefined && [clientId, reads].includes(queue.name)) ||
      this.#broker.sessionOf(clientId)?.subscriptions.has(queueAddress(reads ?? '')) === false;
    return (
      deliveries.length >= count ||
      traces.length === 0 ||
      !isTraced ||
      traces.some((trace) => has(trace, 'takeover'))
    );
  }

  #compareQueues(): InvariantViolation {
    const waiting = new Set(
      this.#traces.flatMap(({ events }) =>
        events.flatMap(({ type, queue }) => (type === 'waiting' ? `${queue?.name} ${queue?.number}` : [])),
      ),
    );
    for (const { name, messages } of this.#broker.backlogs())
      for (const { number, message } of messages.since(0))
        if (!waiting.delete(`${name} ${number}`) && !isInternalAddress(message.address))
          return `no trace has message ${number} in ${name}`;
    const [extra] = waiting;
    return extra === undefined ? null : `a trace says that a message is still in ${extra}`;
  }

  #shown(name: string): string {
    const traces = (this.#byName.get(name) ?? []).map(({ events }) => events.map(eventText).join(', '));
    return `the traces of ${name}: ${traces.join('; ')}`;
  }
}
