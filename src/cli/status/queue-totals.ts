/** Lists the totals of queued messages that belong to no client: those of queues and forwards. */
import { forwardText, queueText } from '../../core/verdict/index.ts';
import type { Profile } from '../../profile/index.ts';
import { readFromActive } from '../access/active-server.ts';
import { quoteClientId, stripUnprintable } from '../terminal/quote-client-id.ts';

export async function queueTotalLines(profile: Profile): Promise<string[]> {
  const { queues = [], forwards = [] } = await readFromActive(profile, async (client) => {
    const status = await client.get('/status');
    return { ...status, isServing: /^(ACTIVE|STANDALONE)/.test(status.state) };
  });
  return [
    ...queues.map((row) => stripUnprintable(`queue ${quoteClientId(row.name)}: ${queueText(row)}`)),
    ...forwards.map((row) => stripUnprintable(`forward ${row.name}: ${forwardText(row, Date.now())}`)),
  ];
}
