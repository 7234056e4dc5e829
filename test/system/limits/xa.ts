/** Rows for prepared XA branches. */
import { randomUUID } from 'node:crypto';
import { expect } from 'vitest';
import { LIMITS } from '../../../src/base/index.ts';
import { XaClient, xidOf } from '../../support/clients/xa-client.ts';
import type { Row } from './life.ts';
import { maxOf } from './options.ts';
import type { Site } from './site.ts';

const ROLLED_BACK = 100;
const connect = (site: Site): Promise<XaClient> => XaClient.real(site.port('openwire'));
/** Transaction managers use no XID twice. After a takeover, the pair may refuse one that was just rolled back. */
const newXid = (): string => xidOf(randomUUID());
const longest = (n: number): string => xidOf(String(n).padEnd(LIMITS.xidBytes - 1, '.'));

/** Runs `each` for the numbers below `count`, on a few connections with many branches at a time. */
async function inParallel(
  site: Site,
  count: number,
  each: (client: XaClient, n: number) => Promise<void>,
): Promise<void> {
  const client = await connect(site);
  let next = 0;
  const work = async (): Promise<void> => {
    // It never fails over, so it need not remember its commands.
    for (; next < count; client.tracked = []) await each(client, next++);
  };
  await Promise.all(Array.from({ length: 100 }, work));
  client.close();
}

async function expectRefusal(site: Site, xid: string, text: string, why: string): Promise<void> {
  const client = await connect(site);
  expect([await client.prepare(xid, { sends: [['xa-refused', text]] }), client.error]).toEqual([
    ROLLED_BACK,
    expect.stringContaining(why),
  ]);
  expect(await client.ask(xid, 'rollback')).toBe('ok');
  client.close();
}

const commitAll = (site: Site, xids: readonly string[]): Promise<void> =>
  inParallel(site, xids.length, async (client, n) =>
    expect(await client.ask(xids[n], 'commitPrepared')).toBe('ok'),
  );

export const MOST_BRANCHES: Row = {
  name: 'the most prepared branches, with the longest XIDs, beside a full history',
  limits: [
    'xaBranches',
    'xidBytes',
    'xaHistoryBytes',
    'prepared XA branches',
    'an XID',
    'outcomes of XA branches',
  ],
  async store(site) {
    const past = Math.ceil(LIMITS.xaHistoryBytes / (2 * LIMITS.xidBytes));
    await inParallel(site, past, async (client, n) => {
      await client.prepare(longest(-n - 1), { sends: [['topic://xa-unread', '']] });
      expect(await client.ask(longest(-n - 1), 'commitPrepared')).toBe('ok');
    });
    await expectRefusal(site, xidOf('.'.repeat(LIMITS.xidBytes)), '', 'XID');
    await inParallel(site, LIMITS.xaBranches, async (client, n) =>
      expect(await client.prepare(longest(n), { sends: [['xa-many', String(n)]] })).toBe('ok'),
    );
    return {
      check: async () => {
        await expectRefusal(site, newXid(), '', 'no space for another');
        const client = await connect(site);
        expect([
          await client.ask(longest(-1), 'commitPrepared'),
          await client.ask(longest(-past), 'commitPrepared'),
        ]).toEqual([-4, 'ok']);
        client.close();
      },
      use: async () => expect(await site.lockstep('transaction list')).toContain('9,900 more'),
      remove: async () => {
        const xids = await (await connect(site)).recover();
        await commitAll(site, xids);
        await site.waitForLength('xa-many', LIMITS.xaBranches);
      },
    };
  },
};

export const LARGEST_BRANCHES: Row = {
  name: 'the largest prepared branch, the longest, and one that fills the rest',
  limits: ['xaBranchesBytes'],
  async store(site) {
    const count = maxOf('amqp.transactionMessagesMax') / 2;
    const [client, xids] = [await connect(site), ['largest', 'longest', 'rest'].map(xidOf)];
    await client.work(xidOf('fill'), { sends: Array.from({ length: count }, () => ['xa-in', 'i']) });
    expect(await client.ask(xidOf('fill'), 'commit')).toBe('ok');
    const largest = 'x'.repeat(maxOf('amqp.transactionSizeMax') - 1_000);
    expect(await client.prepare(xids[0], { sends: [['xa-large', largest]] }), client.error).toBe('ok');
    const receives = await client.consume('xa-in', count, count);
    const sends = Array.from({ length: count / 2 }, () => ['xa-out', 'o'] as const);
    expect(await client.prepare(xids[1], { receives, sends }), client.error).toBe('ok');
    const { memory } = await site.api.get('/status');
    const used = memory.state.kinds.find(({ kind }) => kind === 'xaBranches').bytes;
    expect(
      await client.prepare(xids[2], {
        sends: [['xa-large', 'x'.repeat(LIMITS.xaBranchesBytes - used - 4_000)]],
      }),
      client.error,
    ).toBe('ok');
    client.close();
    return {
      check: () => expectRefusal(site, newXid(), 'x'.repeat(4_000), 'no space for another'),
      use: async () =>
        expect(await site.lockstep('transaction show', xids[1])).toContain('50,000 messages from'),
      remove: async () => {
        await commitAll(site, xids);
        for (const [name, length] of [
          ['xa-in', 0],
          ['xa-out', count / 2],
          ['xa-large', 2],
        ])
          await site.waitForLength(name, length);
        await site.lockstep('queue purge', 'xa-large', '--yes');
      },
    };
  },
};
