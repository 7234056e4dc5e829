/** Declares and deletes exchanges, and binds queues and exchanges to them. Source: AMQP 0-9-1 §1.6, §1.7.2.3. */
import { argumentOf, isDefaultExchange, textIn, writtenExchange } from '../../../base/index.ts';
import type { MethodDraft, MethodOf } from '../../../core/amqp091/index.ts';
import {
  EXCHANGE_TYPES,
  exchangeDifference,
  X_MATCH,
  type BindingTarget,
  type Exchange,
  type RoutingChange,
} from '../../../core/broker/index.ts';
import type { RoutingOutcome } from '../destinations.ts';
import { destinationRefusal, Refusal, unsupported } from '../jms/errors.ts';
import { readArguments, warnOfUnknown } from './arguments.ts';
import { failedPrecondition, inQuotes, refused } from './errors.ts';
import type { Answer, ChannelHost } from './host.ts';

const ON_DEFAULT = refused('ACCESS_REFUSED', 'operation not permitted on the default exchange');

export const reservedName = (kind: 'queue' | 'exchange', written: string): Refusal =>
  refused(
    'ACCESS_REFUSED',
    `${kind} name ${inQuotes(written)} contains reserved prefix 'amq.*'. Use another name`,
  );

/** Returns null if the client may send messages on to this exchange. `key`: null if each message has its own. */
export function checkTarget(
  { client, virtualHost }: ChannelHost,
  exchange: string,
  key: string | null,
): Refusal | null {
  const { addressing } = client;
  if (!isDefaultExchange(exchange)) return addressing.checkExchange(exchange, 'send');
  return key === null
    ? addressing.checkAllQueues(virtualHost.prefix)
    : addressing.checkQueue(virtualHost.queue(key), 'send');
}

function change(
  { client }: ChannelHost,
  wanted: RoutingChange,
  answer: Answer,
  resultOf: (outcome: RoutingOutcome) => MethodDraft | Refusal,
): void {
  client.context
    .destinations()
    .declarations.changeRouting(wanted, (outcome) =>
      answer(typeof outcome === 'string' ? resultOf(outcome) : destinationRefusal(outcome)),
    );
}

function exchangeOf(host: ChannelHost, method: MethodOf<'exchange.declare'>): Exchange | Refusal {
  const { isDurable, isAutoDelete, isInternal } = method;
  const type = EXCHANGE_TYPES.find((one) => one === method.type);
  if (type === undefined)
    return unsupported(`the exchange type ${inQuotes(method.type)}`, `Use ${EXCHANGE_TYPES.join(', ')}`);
  const all = readArguments(method.arguments);
  if (all instanceof Refusal) return all;
  const written = textIn(all, 'alternate-exchange');
  if (argumentOf(all, 'alternate-exchange') !== written || Buffer.byteLength(written ?? '') > 255)
    return failedPrecondition("invalid arg 'alternate-exchange': it must be the name of an exchange");
  const alternate = written === undefined ? null : host.virtualHost.exchange(written);
  return {
    name: host.virtualHost.exchange(method.exchange),
    type,
    isDurable,
    isAutoDelete,
    isInternal,
    alternate,
    arguments: all,
  };
}

export function declareExchange(
  host: ChannelHost,
  method: MethodOf<'exchange.declare'>,
  answer: Answer,
): void {
  const { client, virtualHost } = host;
  const { exchanges } = client.context.broker;
  const name = virtualHost.exchange(method.exchange);
  const ok = { name: 'exchange.declare-ok' } as const;
  if (isDefaultExchange(name)) return answer(ON_DEFAULT);
  const [noSend, noReceive] = [
    client.addressing.checkExchange(name, 'send'),
    client.addressing.checkExchange(name, 'receive'),
  ];
  if (noSend !== null && noReceive !== null) return answer(noSend);
  const exists = exchanges.get(name) !== null;
  if (method.isPassive) return answer(exists ? ok : virtualHost.notFound('exchange', name));
  const exchange = exchangeOf(host, method);
  if (exchange instanceof Refusal) return answer(exchange);
  if (!exists) {
    if (method.exchange.startsWith('amq.')) return answer(reservedName('exchange', method.exchange));
    const denied =
      noSend ??
      noReceive ??
      (exchange.alternate === null ? null : checkTarget(host, exchange.alternate, null));
    if (denied !== null) return answer(denied);
    warnOfUnknown(client, exchange.arguments, []);
  }
  change(host, { type: 'declare', exchange }, answer, (outcome) => {
    if (outcome === 'applied') return ok;
    // A later operation of the same entry may have deleted the other one.
    const [term, ...values] = exchangeDifference(exchange, exchanges.get(name) ?? exchange) ?? [
      'type',
      exchange.type,
      null,
    ];
    const [received, current] = values.map((value) =>
      term === 'alternate-exchange' && typeof value === 'string' ? writtenExchange(value) : value,
    );
    return virtualHost.inequivalent('exchange', name, [term, received, current]);
  });
}

export function deleteExchange(host: ChannelHost, method: MethodOf<'exchange.delete'>, answer: Answer): void {
  const {
    client: { addressing },
    virtualHost,
  } = host;
  const name = virtualHost.exchange(method.exchange);
  if (isDefaultExchange(name)) return answer(ON_DEFAULT);
  if (method.exchange.startsWith('amq.'))
    return answer(
      refused('ACCESS_REFUSED', `deletion of system ${virtualHost.describe('exchange', name)} not allowed`),
    );
  const denied = addressing.checkExchange(name, 'send') ?? addressing.checkExchange(name, 'receive');
  if (denied !== null) return answer(denied);
  change(host, { type: 'delete', name, ifUnused: method.ifUnused }, answer, (outcome) =>
    outcome === 'refused'
      ? failedPrecondition(`${virtualHost.describe('exchange', name)} in use`)
      : { name: 'exchange.delete-ok' },
  );
}

/** `source`: as the client has written it. */
export type BindRequest = Readonly<{
  type: 'bind' | 'unbind';
  source: string;
  target: BindingTarget;
  key: string;
  arguments: Buffer;
}>;

/** The caller checks that a queue is not another connection's. */
export function changeBinding(host: ChannelHost, request: BindRequest, answer: Answer): void {
  const {
    client: { addressing, context },
    virtualHost,
  } = host;
  const { type, target, key } = request;
  const source = virtualHost.exchange(request.source);
  if (isDefaultExchange(source) || (target.kind === 'exchange' && isDefaultExchange(target.name)))
    return answer(ON_DEFAULT);
  const all =
    addressing.checkExchange(source, 'receive') ??
    addressing[target.kind === 'queue' ? 'checkQueue' : 'checkExchange'](target.name, 'send') ??
    readArguments(request.arguments);
  if (all instanceof Refusal) return answer(all);
  const mode = argumentOf(all, 'x-match') ?? 'all';
  if (
    type === 'bind' &&
    context.broker.exchanges.get(source)?.type === 'headers' &&
    !X_MATCH.some((one) => one === mode)
  )
    return answer(failedPrecondition(`invalid arg 'x-match': it must be ${X_MATCH.join(' or ')}`));
  change(host, { type, binding: { source, target, key, arguments: all } }, answer, (outcome) => {
    if (outcome === 'applied' || type === 'unbind') return { name: `${target.kind}.${type}-ok` };
    return context.broker.exchanges.get(source) === null
      ? virtualHost.notFound('exchange', source)
      : virtualHost.notFound(target.kind, target.name);
  });
}
