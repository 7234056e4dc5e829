/** Each key of a profile either has a preview, or is listed here with the reason why it needs none. */
import { expect, test } from 'vitest';
import type { AnyOption, OptionTree } from '../../../src/base/index.ts';
import { effectOfKey } from '../../../src/profile/index.ts';
import { isOption, profileOptions } from '../../../src/profile/sections.ts';

const QUEUE = '(queues|queueSettings).*';

/** Regular expressions. One that names a section covers its keys. */
const HARMLESS = {
  'concerns the servers or their operators, and no client': [
    'server|kind|pair|enterprise|peer|backchannel|lock|gateway|store|journal|clientNetwork|admin|web|log|timing',
    'archives|services|registry|mail|triggers|repositories|swaps|synchronisation',
  ],
  'a wrong value is refused before the change': [
    '(tls|listeners.more.*).(keyFile|keyPassphrase)|addresses.*.interface',
  ],
  'clients are told the value, and follow it': [
    'listeners.more.*.failover|mqtt.(receiveMax|topicAliasMax|keepAliveMax)|amqp.(idleTimeout|credit|frameSizeMax)',
  ],
  'changes only the speed, or how long the server waits for a client that hangs': [
    'mqtt.(connectionRateMax|connectionRushTime|inFlightMax|backlogSizeMax|pendingSizeMax|sysInterval)',
    'mqtt.(stallTimeout|connectTimeout)|amqp.(workTimeout|transactionTimeout|unfinishedSizeMax)',
    'forwards.*.(inFlightMax|ackTimeout|catchUpRate|rateMax)',
  ],
  'applies only to later messages and queues': [
    'mqtt.(messageExpiryMax|untypedPayload)|stomp.(messageTypes|untypedBody)',
    `access.(jmsxUserId|jmsxUserIdTrusted|queueAdmin)|autoQueues.enabled|${QUEUE}.(timeToLive|directDelivery)`,
    `${QUEUE}.(deadLetterExchange|deadLetterRoutingKey)`,
  ],
  'the messages stay, in their queue or as dead letters': [
    `${QUEUE}.(failuresMax|rejectedRetries|keepOrder|prioritizedMessages|prefetchMax|parked)`,
    `${QUEUE}.redelivery(Delay|Immediate|Multiplier|DelayMax)|autoQueues.(deleteAfter|limits.*.failuresMax)`,
    'forwards.*.(topic|user|passwordFile|passwordWithoutTls|certificateFile|keyFile|caFile|retained)',
    'forwards.*.(mqtt|back|amqp|fetch|sql|http)',
  ],
};

const pathsBelow = (node: AnyOption | OptionTree, path: readonly string[]): (readonly string[])[] =>
  !isOption(node)
    ? Object.entries(node).flatMap(([name, below]) => pathsBelow(below, [...path, name]))
    : node.kind === 'named'
      ? pathsBelow(node.of, [...path, '*'])
      : [path];

test('each key is either in src/profile/key-effects.ts, or harmless', () => {
  const patterns = Object.values(HARMLESS).flat().join('|').replace(/[.*]/g, '\\$&');
  const harmless = new RegExp(`^(${patterns})(\\.|$)`);
  const undecided = pathsBelow(profileOptions, []).filter(
    (path) => harmless.test(path.join('.')) === (effectOfKey(path) !== null),
  );
  expect(undecided.map((path) => path.join('.'))).toEqual([]);
});
