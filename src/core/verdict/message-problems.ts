/** Puts the problems of queues, their producers and forwards into words. */
import { bytesText, countWithNoun, shellQuote, visibleText } from '../../base/index.ts';
import {
  forwardNotes,
  forwardStateText,
  forwardText,
  isForwardDown,
  type ForwardReport,
} from './forward-report.ts';
import type { MessageFact, WaitingProducer, Wording } from './problem.ts';
import {
  dropAccountText,
  dropAdvice,
  queueNotes,
  queueText,
  type QueueCause,
  type QueueReport,
} from './queue-report.ts';

export const DEAD_LETTER_ADVICE = 'see why they failed, then return or delete them';

export function messageWording(fact: MessageFact): Wording {
  if ('queue' in fact) {
    const { queue } = fact;
    const name = shellQuote(queue.name);
    const { verb = 'show', ...words } = queueWords(fact.cause, queue);
    const [command, detail] = [`lockstep queue ${verb} ${name}`, `Queue ${name}: ${queueText(queue)}.`];
    return { subject: `Queue ${name}`, name: queue.name, command, detail, ...words };
  }
  if ('forward' in fact) return forwardWording(fact.forward, fact.now);
  switch (fact.cause) {
    case 'producerWaits':
      return producerWording(fact.first, fact.count);
    case 'droppedUnnamed':
      return {
        subject: `Queues ${fact.account.name}`,
        text: `In ${dropAccountText(fact.account)}.`,
        todo: dropAdvice([fact.account.drops]),
        command: 'lockstep status',
      };
    case 'clientMemory': {
      const { bytes, bytesMax, holders, isForSubscriptions = false } = fact.use;
      const named = holders
        .slice(0, 3)
        .map(
          ({ clientId, user, address, isConnected, bytes: held }) =>
            `${bytesText(held)} for ${JSON.stringify(clientId)} (${user === null ? '' : `user ${JSON.stringify(user)}, `}${address}${isConnected ? '' : ', has left'})`,
        );
      return {
        subject: 'Memory for clients',
        text: `The server holds ${bytesText(bytes)} of ${bytesText(bytesMax)} for ${isForSubscriptions ? 'the subscriptions, producers and consumers of ' : ''}clients, among them ${named.join(', ')}.`,
        todo: isForSubscriptions
          ? 'disconnect those that have too many, or give the servers more memory'
          : 'make space for their messages, disconnect those that have not left, or raise amqp.unfinishedSizeMax',
        command: 'lockstep clients list',
      };
    }
    case 'publishDenied': {
      const [client, user, topic] = [fact.clientId, fact.user, fact.topic].map((text) =>
        visibleText(JSON.stringify(text)),
      );
      return {
        subject: 'Denied messages',
        text: `client ${client} (${fact.user === null ? 'anonymous' : `user ${user}`}) was disconnected, because no rule allows it to publish to ${topic}${fact.count > 1 ? '. Other clients were too' : ''}`,
        todo: 'allow the topic, or correct the client',
        command: 'lockstep rule list',
      };
    }
    case 'clientsNotRead':
      return {
        subject: 'Blocked clients',
        text: `the server reads nothing more from ${JSON.stringify(fact.clientId)}${fact.count > 1 ? ' and others' : ''}: ${fact.why}`,
        todo: 'make space for their messages',
        command: 'lockstep queue list',
      };
  }
}

type QueueWords = Pick<Wording, 'text' | 'todo' | 'addition'> & Readonly<{ verb?: string }>;

function queueWords(cause: QueueCause, queue: QueueReport): QueueWords {
  const { stall, deadLetters, fill } = queue;
  const messages = countWithNoun(queue.messages, 'message');
  switch (cause) {
    case 'paused':
      return { text: `delivery is paused, with ${messages}`, todo: 'resume the queue', verb: 'resume' };
    case 'full':
    case 'fillingUp': {
      const level = `it is ${cause === 'full' ? '' : `${Math.floor(fill * 100)} % `}full`;
      // The reasons of these stalls end with the same words.
      const isSaid = cause === 'full' && ['noConsumer', 'forward', 'slow'].includes(stall?.cause ?? '');
      return {
        text: `${level}, with ${messages}`,
        addition: isSaid ? '' : level,
        todo: stall?.todo ?? 'remove messages, or raise its limits',
      };
    }
    case 'suspended':
      return {
        text: 'it collects nothing, because the rules did not allow its topic',
        todo: 'allow the topic, and let its client subscribe again',
      };
    case 'deadLetters':
      return { text: `it has ${countWithNoun(deadLetters, 'dead letter')}`, todo: DEAD_LETTER_ADVICE };
    case 'inOtherProfile':
      return { text: 'the servers have different queues', todo: 'run lockstep apply on either server' };
    case 'leftOver':
      return {
        text: 'it is no longer in any profile, and still collects messages',
        todo: 'delete the queue',
        verb: 'delete',
      };
    case 'dropped':
      return {
        text: queueNotes(queue).join('; '),
        todo: dropAdvice([queue.drops, queue.deadLetterDrops]),
      };
    default: {
      const { why = '', todo = '' } = stall ?? {};
      return { text: cause === 'notAcknowledging' ? why : `${messages}: ${why}`, todo };
    }
  }
}

function producerWording({ clientId, address, queue, since }: WaitingProducer, count: number): Wording {
  const others = count === 1 ? '' : `, like ${countWithNoun(count - 1, 'other')}`;
  const text = `producer ${visibleText(JSON.stringify(clientId))} is waiting for space${others}`;
  const subject = queue === null ? `Topic ${shellQuote(address)}` : `Queue ${shellQuote(queue)}`;
  const common = { subject, text, since, detail: `${subject}: ${text}.` };
  return queue === null
    ? {
        ...common,
        todo: 'find the full queue that collects this topic. Consume its messages, or raise its limits',
        command: 'lockstep queue list',
      }
    : {
        ...common,
        name: queue,
        todo: 'consume its messages, or raise its limits',
        command: `lockstep queue show ${shellQuote(queue)}`,
      };
}

/** The same for each of its causes. */
function forwardWording(forward: ForwardReport, now: number): Wording {
  const { name, state, since, aside, todo } = forward;
  const isDown = isForwardDown(forward);
  const facts = [
    ...(isDown || state === 'leftOver' ? [forwardStateText(forward, now)] : []),
    ...(aside === 0 ? [] : [`${countWithNoun(aside, 'message is', 'messages are')} set aside`]),
    ...forwardNotes(forward),
  ];
  const usual =
    aside > 0 && !isDown
      ? 'see why they were refused, then send them again or remove them'
      : 'check the other system, and the network to it';
  return {
    subject: `Forward ${name}`,
    name,
    since: isDown && since > 0 ? since : undefined,
    text: facts.join('; ') || 'only a part of it is running',
    todo: todo || usual,
    command: 'lockstep forward list',
    detail: `Forward ${name}: ${forwardText(forward, now)}.`,
  };
}
