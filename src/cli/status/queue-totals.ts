/** Lists the totals of queued messages that belong to no client: those of queues and forwards. */
import { LIST_MS_MAX } from '../../admin/index.ts';
import { forwardText } from '../../core/verdict/index.ts';
import { readFromActive, type Servers } from '../access/active-server.ts';
import { stripUnprintable } from '../terminal/quote-client-id.ts';
import { queueLines } from './queue-lines.ts';

export async function queueTotalLines(servers: Servers): Promise<string[]> {
  const { forwards = [], ...active } = await readFromActive(servers, async (client) => {
    const status = await client.get('/status', {}, { timeoutMs: LIST_MS_MAX });
    return { ...status, isServing: /^(ACTIVE|STANDALONE)/.test(status.state) };
  });
  return [
    ...queueLines(active, 'queue ').map((line) => stripUnprintable(line)),
    ...forwards.map((row) => stripUnprintable(`forward ${row.name}: ${forwardText(row, Date.now())}`)),
  ];
}
