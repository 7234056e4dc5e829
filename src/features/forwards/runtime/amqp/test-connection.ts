/**
 * Tests the links of a forward at an AMQP broker. A test moves no messages, and has a container and a position of its own,
 * so that it disturbs no running forward.
 */
import { turnsOf, type Random, type Turns } from '../../../../base/index.ts';
import { FORWARD_LINK } from '../../../../core/amqp/index.ts';
import { fetchQueueOf, remoteAddressOf, unexpectedFailure } from '../../core/index.ts';
import type { ConnectionTestResult } from '../../ports.ts';
import type { RemoteStreamDeps } from '../remote-stream.ts';
import { AmqpBrokerConnection } from './amqp-connection.ts';
import { fetchRequest, sendRequest, type AttachRequest } from './attach-requests.ts';
import { hidesMissingQueue, isRabbitMq3, RABBITMQ } from './rabbitmq.ts';
import { NO_ADDRESS, topicAddress } from './topic-address.ts';

/** `pair`: the label of the pair. */
type TestDeps = RemoteStreamDeps & Readonly<{ pair: string; random: Random; turns: Turns }>;
export type QueueTest = () => Promise<ConnectionTestResult>;

const WORKS: ConnectionTestResult = { kind: 'works', warnings: [] };

/** For `lockstep forward try`. */
export async function testAmqpConnection(given: Omit<TestDeps, 'turns'>): Promise<ConnectionTestResult> {
  const deps = { ...given, turns: turnsOf(given.clock) };
  const { target } = deps;
  const sending = target.forward.from.length === 0 ? WORKS : await testSending(deps);
  if (sending.kind !== 'works' || fetchQueueOf(target.forward) === null) return sending;
  return testLink(deps, fetchRequest(target), async (broker) => {
    const warning = `${broker.where} is RabbitMQ 3, which may deliver the messages of AMQP 0-9-1 programs without their headers. Fetch from a test queue first`;
    return isRabbitMq3(broker) ? { kind: 'works', warnings: [...sending.warnings, warning] } : sending;
  });
}

/** Returns a test whether the forward's queue exists at this broker; null if a sender would learn that anyway. */
export function queueTestFor(deps: TestDeps, broker: AmqpBrokerConnection): QueueTest | null {
  const address = remoteAddressOf(deps.target.forward);
  if (!hidesMissingQueue(broker, address)) return null;
  const { attach } = fetchRequest(deps.target, address);
  return () => testLink(deps, { attach, what: `the check that ${address} exists` });
}

const testSending = (deps: TestDeps): Promise<ConnectionTestResult> =>
  testLink(deps, sendRequest(deps.target, deps.random.id()), async (broker, offered) => {
    const result = await (queueTestFor(deps, broker)?.() ?? testTopic(deps, broker));
    if (result.kind !== 'works' || offered.includes(FORWARD_LINK.capability)) return result;
    const warning = `${broker.where} keeps no position, so a message can arrive twice after a lost connection or a failover`;
    return { kind: 'works', warnings: [warning, ...result.warnings] };
  });

/** Shows the address of a topic such as the forward collects. Only RabbitMQ is asked, because others would create it. */
async function testTopic(deps: TestDeps, broker: AmqpBrokerConnection): Promise<ConnectionTestResult> {
  const { forward } = deps.target;
  if (remoteAddressOf(forward) !== null || broker.product === 'Lockstep') return WORKS;
  const topic = (forward.from[0] ?? '').replaceAll('+', 'a').replace('#', 'a/b');
  const address = topicAddress(broker, forward.topic, topic);
  if (address === null)
    return { kind: 'setUp', why: `a message to ${topic} can't be sent: ${NO_ADDRESS}`, todo: '' };
  const result =
    broker.product === RABBITMQ && !isRabbitMq3(broker)
      ? await testLink(deps, sendRequest(deps.target, '', address))
      : WORKS;
  // A queue or exchange that is named after the example need not exist.
  if (result.kind !== 'works' && !/^\/(?:\w+\/)?[^/]*\{\{/.test(forward.topic)) return result;
  return {
    kind: 'works',
    warnings: [
      `a message to ${topic} would go to ${address}${result.kind === 'works' ? '' : `, but ${result.why}`}`,
    ],
  };
}

function testLink(
  deps: TestDeps,
  request: AttachRequest,
  proceed?: (broker: AmqpBrokerConnection, offered: readonly string[]) => Promise<ConnectionTestResult>,
): Promise<ConnectionTestResult> {
  const containerId = `lockstep-${deps.pair}-${deps.target.name}-try-${deps.random.id().slice(0, 8)}`;
  return new Promise((resolve) => {
    const end = (result: ConnectionTestResult | Promise<ConnectionTestResult>): void => {
      connection.end();
      resolve(result);
    };
    const connection: AmqpBrokerConnection = new AmqpBrokerConnection(
      { ...deps, containerId, request },
      {
        onAttached: ({ attach }) => end(proceed?.(connection, attach.offered) ?? WORKS),
        onIdle: () => undefined,
        onClosed: resolve,
        onError: (error) => end(unexpectedFailure(error)),
      },
    );
  });
}
