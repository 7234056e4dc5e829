/** An XA branch that stays prepared is a problem. Source: docs/clients/xa.md. */
import { expect, test } from 'vitest';
import { openProblems } from '../../../src/core/verdict/index.ts';
import { branchReport } from '../../../src/server/api/transactions.ts';
import { XaClient, xidOf } from '../../support/clients/xa-client.ts';
import { AmqpPair } from '../../support/memory/amqp-pair.ts';
import { active, passive } from '../../support/samples/server-status.ts';

const MINUTE_MS = 60_000;

test('a branch is a problem from ten minutes after its prepare until its commit', async () => {
  const pair = await AmqpPair.start();
  await pair.run(1_000);
  const client = await XaClient.simulated(pair, { clientId: 'shop' });
  await client.prepare(xidOf('first'), { sends: [['replies', 'reply']] });
  const preparedAt = branchReport(pair.server.broker)?.oldest?.preparedAt ?? NaN;
  const problemsAfter = (minutes: number): string[] => {
    const pairTime = preparedAt + minutes * MINUTE_MS;
    const primary = { ...active, pairTime, xaBranches: branchReport(pair.server.broker) };
    const verdict = { word: 'PROTECTED', why: '', todo: '' } as const;
    const { problems } = openProblems({ primary, secondary: passive, verdict }, 0);
    return problems.filter(({ causes }) => causes.includes('oldBranch')).map(({ text }) => text);
  };

  expect(problemsAfter(9)).toEqual([]);
  expect(problemsAfter(10)).toEqual([expect.stringMatching(/^1 branch is prepared, for 10 min.* "shop"/)]);
  await client.ask(xidOf('first'), 'commitPrepared');
  expect(problemsAfter(11)).toEqual([]);
});
