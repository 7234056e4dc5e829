/**
 * How long connected clients would wait after a power cut. Source:
 * docs/clients/devices.md, "Wait after a power cut".
 */
import { expect, test } from 'vitest';
import { clientWait, WaitCounts, waitText, type WaitingPair } from '../../../src/core/doctor/index.ts';

const PAIR: WaitingPair = {
  ...{ takeoverMs: 3_600, hasStandby: true, floatingAddresses: ['10.0.0.10'] },
  ...{ whyNoReset: null, resetMs: 0, isTrial: false },
};
const OWN = { keepAliveSeconds: 60, localAddress: '10.0.0.1', isProxied: false, isLocal: false };
const FLOATING = { localAddress: '10.0.0.10' };
const AMQP = { serverIdleMs: 10_000 };
const NO_RESET = { whyNoReset: 'Upgrade it.' };

test.each([
  [{}, {}, 'ownAddress', '60 to 120 s', true],
  [{ keepAliveSeconds: 6 }, {}, 'ownAddress', '6 to 12 s', true],
  [{ keepAliveSeconds: 5 }, {}, 'ownAddress', '5 to 10 s', false],
  [{ keepAliveSeconds: 1 }, {}, 'ownAddress', '3.6 s', false],
  [{ keepAliveSeconds: 10 }, { takeoverMs: 30_000 }, 'ownAddress', '30 s', false],
  [{ keepAliveSeconds: 0 }, {}, 'ownAddress', 'no limit', true],
  [FLOATING, {}, 'reset', '3.6 s', false],
  [{ ...FLOATING, keepAliveSeconds: 0 }, { resetMs: 10_000 }, 'reset', '3.6 to 14 s', false],
  [FLOATING, { takeoverMs: 900, resetMs: 200 }, 'reset', '900 ms to 1.1 s', false],
  [FLOATING, NO_RESET, 'notReset', '3.6 to 60 s', true],
  [{ ...FLOATING, keepAliveSeconds: 0 }, NO_RESET, 'notReset', 'no limit', true],
  [{ isProxied: true }, {}, 'balancer', '3.6 to 120 s', true],
  [{ ...FLOATING, isProxied: true }, {}, 'reset', '3.6 s', false],
  [{ ...FLOATING, isProxied: true, isLocal: true }, {}, 'localBalancer', '60 to 120 s', true],
  [{ ...FLOATING, isLocal: true }, {}, 'local', 'loses power too', false],
  [{ isLocal: true }, { isTrial: true }, 'ownAddress', '60 to 120 s', true],
  [{ ...AMQP, keepAliveSeconds: 5 }, {}, 'ownAddress', '5 to 15 s', true],
  [{ ...AMQP, keepAliveSeconds: 2.5 }, {}, 'ownAddress', '3.6 to 10 s', false],
  [{ ...AMQP, keepAliveSeconds: 2 }, {}, 'ownAddress', '3.6 to 8 s', false],
  [{ ...AMQP, keepAliveSeconds: 0 }, {}, 'ownAddress', 'no limit', true],
  [{ ...AMQP, ...FLOATING, keepAliveSeconds: 0 }, NO_RESET, 'notReset', '3.6 to 10 s', false],
])('a client %j of a pair %j: %s, %s', (client, pair, cause, text, isSlow) => {
  const wait = clientWait({ ...OWN, ...client }, { ...PAIR, ...pair });
  expect([wait.cause, waitText(wait), wait.isSlow]).toEqual([cause, text, isSlow]);
});

function summaryOf(
  pair: WaitingPair,
  ...groups: (readonly [count: number, client: object, isMqtt5?: boolean])[]
) {
  const counts = new WaitCounts();
  for (const [count, client, isMqtt5 = false] of groups)
    for (let n = 0; n < count; n += 1) counts.add(clientWait({ ...OWN, ...client }, pair), isMqtt5);
  return counts.summary(pair);
}

test('the summary has one sentence for each group, the slow ones first and with a remedy', () => {
  const { clients, slow, findings } = summaryOf(
    PAIR,
    [1_000, FLOATING],
    [3, { keepAliveSeconds: 0 }],
    [400, {}],
    [12, { keepAliveSeconds: 30 }, true],
    [5, { keepAliveSeconds: 5 }],
    [1, { isLocal: true }],
  );
  expect([clients, slow]).toEqual([1_421, 415]);
  expect(findings.map(({ gravity, text }) => `${gravity}: ${text}`)).toEqual([
    "think: 412 of 1,421 clients would notice a power cut only after 30 to 120 s, because the connections go to the active server's own address.",
    "think: 3 of 1,421 clients would never notice a power cut while idle (no keep-alive), because the connections go to the active server's own address.",
    'fine: 1,005 of 1,421 clients could reconnect 3.6 to 10 s after a power cut.',
    "fine: 1 of 1,421 clients would lose power with the active server's machine.",
  ]);
  expect(findings[0]?.remedy).toMatch(/floating address 10\.0\.0\.10.*MQTT 5 \(12\), mqtt\.keepAliveMax/);
  expect(findings[1]?.remedy).toMatch(/5 s\. See docs\/clients\/devices\.md.*--slow-failover/);
});

test('connections that may be closed early have only an upper limit', () => {
  const { findings } = summaryOf({ ...PAIR, ...NO_RESET }, [2, FLOATING], [1, { isProxied: true }]);
  expect(findings.map(({ text }) => text.split(',')[0])).toEqual([
    '2 of 3 clients would take up to 60 s to notice a power cut',
    '1 of 3 clients would take up to 120 s to notice a power cut',
  ]);
});

test('without a standby, no client is promised a short wait', () => {
  const { findings } = summaryOf({ ...PAIR, hasStandby: false }, [1, { keepAliveSeconds: 2 }]);
  expect(findings).toMatchObject([{ gravity: 'think', text: expect.stringMatching(/^No standby is ready/) }]);
});
