/** Says in an operator's words what an operation does, and to what. It shows no payload and no password. */
import {
  isDefaultExchange,
  isRoutedAddress,
  publicationAt,
  queueByKey,
  shellQuote,
  unreachable,
  visibleText,
} from '../../base/index.ts';
import { ruleArguments, type AccessOp } from '../access/index.ts';
import type { Broker } from './broker.ts';
import { QUEUE_PREFIX, readerClientId } from './operations/declared-queue.ts';
import type { OpId } from './operations/message.ts';
import type { Op } from './operations/op.ts';
import type { RoutingChange } from './operations/routing.ts';
import type { TransactedWork } from './operations/submission.ts';

const NAME_LENGTH_MAX = 200;

/** `subject`: for example `queue "orders"`. For the kinds `right` and `command`, it is the whole change. */
export type OpSummary = Readonly<{
  kind: 'message' | 'acknowledgement' | 'right' | 'command' | 'session';
  subject: string;
  count: number;
}>;

type Names = Pick<Broker, 'queueAt'>;

export const quotedName = (name: string): string =>
  visibleText(JSON.stringify(name.slice(0, NAME_LENGTH_MAX)));

/** Returns the client that the operation names; null if there is none. */
export function clientOf(op: Op): string | null {
  if ('sender' in op) return op.sender.container;
  if ('clientId' in op) return op.clientId.startsWith(readerClientId('')) ? null : op.clientId;
  return op.type === 'publish' ? op.from : null;
}

/** Empty for the servers' own bookkeeping. `broker` has the names of the queues. */
export function summariesOf(op: Op, broker: Names): readonly OpSummary[] {
  switch (op.type) {
    case 'publish':
    case 'receive':
      return [messageFor(op.address)];
    case 'submit':
      return [messageFor(op.content.address)];
    case 'send':
      return [messageFor(QUEUE_PREFIX + op.name)];
    case 'transact':
    case 'xaPrepare':
      return transacted(op, broker);
    case 'xaCommitPart':
      return one('command', `commit a part of the XA branch ${op.xid}`);
    case 'xaResolve':
      return one('command', `${op.decision === 'commit' ? 'commit' : 'roll back'} the XA branch ${op.xid}`);
    case 'publishWill':
    case 'fireWill':
      return one('message', `the will of client ${quotedName(op.clientId)}`);
    case 'settle':
    case 'drop':
      return [acknowledged(sessionName(op.clientId), op.numbers)];
    case 'settleShared':
      return [acknowledged(queueName(op.group, broker), op.numbers)];
    case 'requeue':
      return [acknowledged(queueName(op.queue, broker), op.numbers)];
    case 'fail':
      return [acknowledged(`queue ${quotedName(op.name)}`, op.numbers)];
    case 'access':
    case 'adopt':
      return one('right', accessText(op.change));
    case 'declareQueue':
    case 'defineQueue':
    case 'configureQueue':
      return one('command', `create or change queue ${quotedName(op.name)}`);
    case 'changeRouting':
      return one('command', routingText(op.change));
    case 'pauseQueue':
      return one('command', `${op.isPaused ? 'pause' : 'resume'} queue ${quotedName(op.name)}`);
    case 'purgeQueue':
      return one('command', `purge ${queueName(op.queue, broker)}`);
    case 'endQueue':
      return one('command', `delete queue ${quotedName(op.name)}`);
    case 'endIdleQueue':
      return one('command', `delete the unused ${queueName(op.queue, broker)}`);
    case 'openSession':
    case 'configureSession':
    case 'closeSession':
    case 'endSession':
    case 'subscribe':
    case 'unsubscribe':
    case 'dropWill':
      return one('session', sessionName(op.clientId));
    case 'assign':
    case 'barrier':
    case 'boundDeliveries':
    case 'bring':
    case 'claimed':
    case 'complete':
    case 'dropRetained':
    case 'endShared':
    case 'hand':
    case 'markUnused':
    case 'recall':
    case 'release':
    case 'rememberSend':
    case 'reserve':
    case 'trimHistories':
    case 'xaForget':
    case 'xaJoin':
      return [];
    default:
      return unreachable(op);
  }
}

const one = (kind: OpSummary['kind'], subject: string): OpSummary[] => [{ kind, subject, count: 1 }];

const messageFor = (address: string): OpSummary => ({
  kind: 'message',
  subject: destinationText(address),
  count: 1,
});

function destinationText(address: string): string {
  if (address.startsWith(QUEUE_PREFIX)) return `queue ${quotedName(address.slice(QUEUE_PREFIX.length))}`;
  if (!isRoutedAddress(address)) return `topic ${quotedName(address)}`;
  const publication = publicationAt(address);
  return isDefaultExchange(publication.exchange)
    ? `queue ${quotedName(queueByKey(publication))}`
    : `exchange ${quotedName(publication.exchange)}`;
}

function routingText(change: RoutingChange): string {
  if (change.type === 'declare') return `create exchange ${quotedName(change.exchange.name)}`;
  if (change.type === 'delete') return `delete exchange ${quotedName(change.name)}`;
  const { source, target, key } = change.binding;
  const ends = `${target.kind} ${quotedName(target.name)} ${change.type === 'bind' ? 'to' : 'from'} exchange ${quotedName(source)}`;
  return `${change.type} ${ends} with the key ${quotedName(key)}`;
}

const acknowledged = (subject: string, numbers: readonly number[]): OpSummary => ({
  kind: 'acknowledgement',
  subject,
  count: numbers.length,
});

const transacted = ({ sends, settles, rejects }: TransactedWork, broker: Names): OpSummary[] => [
  ...sends.map(({ content }) => messageFor(content.address)),
  ...[...settles, ...rejects].map(({ queue, numbers }) => acknowledged(queueName(queue, broker), numbers)),
];

const sessionName = (clientId: string): string =>
  clientId.startsWith(readerClientId(''))
    ? `queue ${quotedName(clientId.slice(readerClientId('').length))}`
    : `client ${quotedName(clientId)}`;

function queueName(opId: OpId, broker: Names): string {
  const queue = broker.queueAt(opId);
  if (queue === null) return `queue of entry ${opId.seq}`;
  const { declared, names } = queue;
  return declared === null
    ? `shared subscription ${quotedName(`${names.group ?? ''}/${names.filter}`)}`
    : `queue ${quotedName(declared.name)}`;
}

function accessText(change: AccessOp): string {
  switch (change.type) {
    case 'setUser':
      return `add user ${quotedName(change.name)}, or change its password`;
    case 'removeUser':
      return `remove user ${quotedName(change.name)}`;
    case 'addRule':
    case 'removeRule':
      return `${change.type === 'addRule' ? 'add' : 'remove'} the rule ${visibleText(ruleArguments(change.rule).map(shellQuote).join(' '))}`;
    case 'joinGroup':
      return `add user ${quotedName(change.name)} to group ${quotedName(change.group)}`;
    case 'leaveGroup':
      return `remove user ${quotedName(change.name)} from group ${quotedName(change.group)}`;
    default:
      return unreachable(change);
  }
}
