/**
 * The console shows when a risk for the pair starts and ends, without repeating itself for intermittent
 * problems. Source: src/server/monitoring/risk-logger.ts.
 */
import { expect, test } from 'vitest';
import type { Risk, ServerVerdict } from '../../../src/core/verdict/index.ts';
import type { LogLine } from '../../../src/base/index.ts';
import { RiskLogger } from '../../../src/server/monitoring/risk-logger.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';

const gateway: Risk = {
  server: 'secondary',
  need: 'gateway',
  why: 'the gateway is silent',
  remedy: 'repair it',
};
const ports: Risk = { server: 'secondary', need: 'ports', why: 'the port is taken', remedy: 'free it' };
const atRisk = (...risks: readonly Risk[]): ServerVerdict => ({
  kind: 'alone',
  word: 'atRisk',
  text: '',
  risks,
});
const judged = (word: 'protected' | 'alone'): ServerVerdict => ({ kind: word, word, text: '', risks: [] });

function consoleOf() {
  const clock = new SimClock();
  const lines: LogLine[] = [];
  const risks = new RiskLogger({ clock, log: { write: (line) => void lines.push(line) } });
  return { clock, risks, texts: () => lines.splice(0).map(({ code = '', text }) => `${code} ${text}`) };
}

test('one line when it begins, one when it is over', async () => {
  const { clock, risks, texts } = consoleOf();
  risks.update(judged('protected'));
  risks.update(atRisk(gateway));
  risks.update(atRisk(gateway, ports));
  risks.update(atRisk(gateway, ports));
  expect(texts()).toEqual([
    'LS_PAIR_AT_RISK At risk: the service would stop if primary failed, because of secondary: the gateway is silent; repair it',
    'LS_PAIR_AT_RISK At risk: the service would stop if primary failed, because of secondary: the port is taken; free it',
  ]);

  risks.update(atRisk(ports));
  await clock.run(60_000);
  expect(texts()).toEqual([' No longer at risk because of secondary. Resolved: the gateway is silent']);
});

test('what comes and goes is told once', async () => {
  const { clock, risks, texts } = consoleOf();
  for (let times = 0; times < 20; times += 1) {
    risks.update(atRisk(gateway));
    await clock.run(5_000);
    risks.update(judged('protected'));
    await clock.run(5_000);
  }
  expect(texts()).toHaveLength(1);
  await clock.run(60_000);
  expect(texts()).toHaveLength(1);
});

test('a pair that has parted meanwhile is not told that the risk is over', async () => {
  const { clock, risks, texts } = consoleOf();
  risks.update(atRisk(gateway));
  risks.update(judged('alone'));
  await clock.run(60_000);
  expect(texts()).toHaveLength(1);
  risks.update(atRisk(gateway));
  expect(texts()).toHaveLength(1);
});
