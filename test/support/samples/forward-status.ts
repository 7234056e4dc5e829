/** A healthy forward and a healthy queue, for tests of what operators see. */
import { NO_DROPS, type Drops } from '../../../src/core/broker/index.ts';
import type { ForwardStatus } from '../../../src/features/forwards/runtime/index.ts';
import type { DropReport, QueueReport } from '../../../src/reports/index.ts';

export const CONNECTED: ForwardStatus = {
  name: 'cloud',
  state: 'runs',
  since: new Date(2026, 11, 18, 2, 10).getTime(),
  to: 'mqtts://a.example.com',
  isConnected: true,
  isCollecting: true,
  why: '',
  todo: '',
  waiting: 0,
  waitingBytes: 0,
  oldestAt: null,
  rate: 0,
  sent: 0,
  dropped: 0,
  aside: 0,
  roomMs: null,
  unreachable: null,
};

export const dropped = (drops: Partial<Drops>, at: number | null): DropReport => ({
  ...NO_DROPS,
  ...drops,
  at,
});

export const ORDERS: QueueReport = {
  ...{ name: 'orders', state: 'ready', messages: 0, bytes: 0, fill: 0 },
  ...{ oldestAt: null, readers: 0, deadLetters: 0 },
};
