/** The events of both servers, which all open pages request. */
import { expect, test } from 'vitest';
import { AdminError } from '../../../src/admin/index.ts';
import { eventLine, type PairEvent } from '../../../src/core/events/index.ts';
import { PairEvents } from '../../../src/server/monitoring/pair-events.ts';

const event = (at: number, server: PairEvent['server']): PairEvent => ({
  at,
  server,
  type: 'lock',
  fields: { held: 'yes', file: '/share/lock.lck' },
});

test('ten pages that ask after the same event share an answer; the next one has what has happened since', async () => {
  const [own, others] = [[event(1, 'primary')], [event(2, 'secondary')]];
  let [reads, asked] = [0, 0];
  const events = new PairEvents({
    server: 'primary',
    own: async () => {
      reads += 1;
      return Buffer.from(own.map(eventLine).join(''));
    },
    other: async () => {
      asked += 1;
      return [...others];
    },
  });
  const answers = await Promise.all(Array.from({ length: 10 }, () => events.latest()));
  expect(new Set(answers)).toEqual(
    new Set([{ events: [...own, ...others], unreachable: [], missing: null }]),
  );
  expect([reads, asked]).toEqual([1, 1]);
  own.push(event(3, 'primary'));
  expect((await events.latest()).events.map(({ at }) => at)).toEqual([1, 2, 3]);
});

test('without the other server the answer says what is missing, and the next page asks it again', async () => {
  let isThere = false;
  const other = async (): Promise<PairEvent[]> => {
    if (!isThere) throw new AdminError('LS_ADMIN_SILENT', 'off');
    return [event(2, 'secondary')];
  };
  const events = new PairEvents({ server: 'primary', own: async () => Buffer.from(''), other });
  expect((await events.latest()).missing).toContain('The secondary is not responding');
  isThere = true;
  expect(await events.latest()).toEqual({ events: [event(2, 'secondary')], unreachable: [], missing: null });
});

test('the events of the other server stay when it fails', async () => {
  const answers = [[event(2, 'secondary')], null];
  const other = async (): Promise<PairEvent[] | null> => answers.shift() ?? null;
  const events = new PairEvents({ server: 'primary', own: async () => Buffer.from(''), other });
  await events.latest();
  expect(await events.latest()).toMatchObject({
    events: [event(2, 'secondary')],
    missing: expect.any(String),
  });
});
