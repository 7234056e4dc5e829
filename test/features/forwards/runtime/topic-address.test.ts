/** Topics in the addresses of other brokers. Source: docs/features/queue-forwards.md. */
import { expect, test } from 'vitest';
import { topicAddress } from '../../../../src/features/forwards/runtime/amqp/topic-address.ts';

test.for([
  ['ActiveMQ', '{{topic}}', 'plant/Pumpe ä:1/50%/a*b', 'topic://plant/Pumpe ä:1/50%/a*b'],
  ['ActiveMQ', '{{topic}}', 'pump,queue://PAYROLL', 'topic://pump%2Cqueue%3A//PAYROLL'],
  ['ActiveMQ', '{{topic}}', 'a::b?c=%2C ', 'topic://a%3A%3Ab%3Fc=%252C%20'],
  ['ActiveMQ', 'queue://A,B.{{level.2}}', 'plant/>', 'queue://A,B.%3E'],
  ['ActiveMQ', 'site:{{topic}}', ':PAYROLL', 'topic://site:%3APAYROLL'],
  ['Lockstep', '{{topic}}', 'a,b::c?', 'topic://a,b::c?'],
  ['Lockstep', '{{topic}}', 'temp-queue://1', 'topic://temp-queue%3A//1'],
  ['RabbitMQ', '{{topic}}', 'plant/v1.2', '/exchanges/amq.topic/plant.v1%2F2'],
  ['RabbitMQ', '/exchanges/x/{{topic}}', 'a/ä %41', '/exchanges/x/a%2F%C3%A4%20%2541'],
  ['RabbitMQ', '/exchanges/x/{{level.1}}.{{level.2}}', 'a/b:c', '/exchanges/x/a.b:c'],
  ['RabbitMQ', '/exchanges/{{rest.2}}', 'to/x/a/b', '/exchanges/x/a%2Fb'],
  ['RabbitMQ', '/exchange/x/{{topic}}', 'a/ä b', '/exchange/x/a%2Fä b'],
  ['RabbitMQ', '/exchange/x/{{topic}}', 'a%2Fb', null],
] as const)('at %s, %s turns %s into %s', ([product, template, topic, address]) => {
  expect(topicAddress({ product, version: '4' }, template, topic)).toBe(address);
});
