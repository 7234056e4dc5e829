/**
 * The data for monitoring: health without a token, metrics, and the dashboard and alert rules that use their
 * names.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  readOnlyToken,
  METRICS,
  metricsText,
  openAdmin,
  type MetricsSnapshot,
} from '../../src/admin/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { adminOptions, SECRET } from '../support/admin-options.ts';
import { CONNECTED, dropped, ORDERS } from '../support/samples/forward-status.ts';
import { active, alone, healthResult, passive } from '../support/samples/server-status.ts';
import type { ServerStatus } from '../../src/reports/index.ts';

const measured = (status: ServerStatus): MetricsSnapshot => ({
  open: { flow: { word: 'MOVING', means: '' }, problems: [], more: 0 },
  status,
  counts: {
    durableSessions: 30,
    detachedSessions: 10,
    queuedMessages: 5,
    queuedBytes: 50,
    retainedMessages: 2,
    retainedBytes: 20,
    subscriptions: 31,
    messagesIn: 100,
    messagesOut: 200,
    bytesIn: 1_000,
    bytesOut: 2_000,
    connects: 40,
    droppedMessages: 3,
    duplicates: 2,
    jmsClients: { amqp: 4 },
    repeats: 0,
    amqpSubscriptions: 6,
    temporaryQueues: 1,
  },
  takeovers: { failover: 1, switchover: 2 },
  process: { cpuSeconds: 1.5, residentBytes: 1e8, startedAt: 1.7e9, files: null },
  now: 1.7e12,
});

async function server(
  status: ServerStatus,
): Promise<(path: string, init?: RequestInit) => Promise<Response>> {
  const acts = { 'GET /status': () => status, 'GET /metrics': () => textOf(measured(status)) };
  const admin = await openAdmin(adminOptions(acts, { status: () => status }));
  onTestFinished(() => admin.close());
  return (path, init) => fetch(`http://127.0.0.1:${admin.port}${path}`, init);
}

test('health is told without a token, in the ways that balancers ask', async () => {
  const health = async (status: ServerStatus): Promise<number[]> => {
    const ask = await server(status);
    const found: number[] = [];
    for (const path of ['live', 'ready', 'serving', 'protected'])
      found.push((await ask(`/health/${path}`)).status);
    return found;
  };
  expect(await health(active)).toEqual([200, 200, 200, 200]);
  expect(await health({ ...active, openingMs: 0 })).toEqual([200, 200, 503, 503]);
  expect(await health(passive)).toEqual([200, 200, 503, 200]);
  expect(await health(alone)).toEqual([200, 200, 200, 503]);
  expect(
    await health({ ...active, looks: [healthResult('share', { why: 'it hangs', remedy: 'mend it' })] }),
  ).toEqual([200, 200, 200, 503]);
  const ask = await server(active);
  expect((await ask('/health/serving', { method: 'HEAD' })).status).toBe(200);
  expect((await ask('/health/serving', { method: 'OPTIONS' })).status).toBe(200);
  expect((await ask('/health/other')).status).toBe(401);
});

test('a monitor reads with its own token, which gives no order', async () => {
  const ask = await server(active);
  const headers = { authorization: `Bearer ${readOnlyToken(SECRET)}` };
  expect((await ask('/metrics')).status).toBe(401);
  const answer = await ask('/metrics', { headers });
  expect(answer.status).toBe(200);
  expect(await answer.text()).toContain('lockstep_protected 1\n');
  expect((await ask('/status', { headers })).status).toBe(200);
  for (const path of ['/switchover', '/stop', '/force-active', '/access'])
    expect((await ask(path, { method: 'POST', headers, body: '{"why":"mischief","by":"me"}' })).status).toBe(
      401,
    );
});

test('each figure has its line; what is not known has none', () => {
  const text = textOf(measured({ ...active, version: 'a"b\\c' }));
  expect(text).toContain('lockstep_info{version="a\\"b\\\\c",server="primary"} 1\n');
  expect(text).toContain('lockstep_state{state="ACTIVE"} 1\nlockstep_state{state="STANDALONE"} 0\n');
  expect(text).toContain('lockstep_sessions{client="connected"} 20\nlockstep_sessions{client="away"} 10\n');
  expect(text).toContain('# TYPE lockstep_dropped_total counter\nlockstep_dropped_total 3\n');
  expect(text).not.toContain('process_open_fds');
  expect(text).not.toContain('lockstep_store_free_bytes');
  const withDisk = textOf(measured({ ...active, disk: { free: 5, size: 9 } }));
  expect(withDisk).toContain('lockstep_store_free_bytes 5\n');
  for (const line of text.trim().split('\n'))
    expect(line).toMatch(/^(# (HELP|TYPE) \S+ .+|[a-z_]+(\{.*\})? -?[\d.e+]+)$/);
});

test('dashboard and alert rules name only what there is', () => {
  const names = new Set(METRICS.map(({ name }) => name));
  for (const file of ['alerts.yaml', 'grafana.json']) {
    const text = readFileSync(join(projectDirectory, 'docs/monitoring', file), 'utf8');
    const used = text.match(/\b(lockstep|process)_[a-z_]+/g) ?? [];
    expect(used.length).toBeGreaterThan(5);
    expect(used.filter((name) => !names.has(name))).toEqual([]);
  }
});

test('forwards have metrics on the active server', () => {
  const forwards = [{ ...CONNECTED, waiting: 5, oldestAt: 1.7e12 - 90_000, roomMs: 3_600_000, dropped: 2 }];
  const lines = textOf(measured({ ...active, forwards })).split('\n');
  expect(lines.filter((line) => line.startsWith('lockstep_forward'))).toEqual([
    'lockstep_forward_connected{forward="cloud"} 1',
    'lockstep_forward_waiting_messages{forward="cloud"} 5',
    'lockstep_forward_waiting_bytes{forward="cloud"} 0',
    'lockstep_forward_oldest_seconds{forward="cloud"} 90',
    'lockstep_forward_room_seconds{forward="cloud"} 3600',
    'lockstep_forward_aside_messages{forward="cloud"} 0',
    'lockstep_forward_sent_total{forward="cloud"} 0',
    'lockstep_forward_dropped_total{forward="cloud"} 2',
    'lockstep_forward_collecting{forward="cloud"} 1',
  ]);
  expect(textOf(measured({ ...passive, forwards }))).not.toContain('lockstep_forward');
});

test('a queue has its numbers, and its cause while it is not moving', () => {
  const totals = { received: 9, acknowledged: 3, redelivered: 1 };
  const stall = { cause: 'slow', why: '', todo: '' } as const;
  const queues = [{ ...ORDERS, ready: 4, unacknowledged: 2, fullInMs: 60_000, totals, stall }];
  expect(textOf(measured({ ...active, queues })).split('\n')).toEqual(
    expect.arrayContaining([
      'lockstep_queue_ready_messages{queue="orders"} 4',
      'lockstep_queue_unacknowledged_messages{queue="orders"} 2',
      'lockstep_queue_acknowledged_total{queue="orders"} 3',
      'lockstep_queue_room_seconds{queue="orders"} 60',
      'lockstep_queue_stalled{queue="orders",cause="slow"} 1',
    ]),
  );
});

test('drops are counted by reason', () => {
  const both = { drops: dropped({ expired: 2 }, 1), deadLetterDrops: dropped({ disk: 3 }, 1) };
  const status = {
    ...active,
    forwards: [{ ...CONNECTED, ...both }],
    queues: [{ ...ORDERS, ...both }],
    dropAccounts: [
      { name: 'temp/#', origin: 'temporary', drops: dropped({ abandoned: 4 }, 1) },
      { name: 'subscription#', origin: 'subscription', drops: dropped({ selectors: 5 }, 1) },
    ] as const,
  };
  expect(textOf(measured(status)).match(/^.*reason=.* [1-9]$/gm)).toEqual([
    'lockstep_queue_drops_total{queue="orders",reason="expired"} 2',
    'lockstep_queue_drops_total{queue="temp/#",reason="abandoned"} 4',
    'lockstep_queue_drops_total{queue="subscription#",reason="selectors"} 5',
    'lockstep_queue_dead_letter_drops_total{queue="orders",reason="disk"} 3',
    'lockstep_forward_drops_total{forward="cloud",reason="expired"} 2',
    'lockstep_forward_dead_letter_drops_total{forward="cloud",reason="disk"} 3',
  ]);
  expect(textOf(measured(status)).match(/reason="selectors"/g)).toHaveLength(1);
});

test('queues have metrics on the active server', () => {
  const queues = [
    { ...ORDERS, messages: 5, bytes: 70, oldestAt: 1.7e12 - 9_000, fill: 0.5, readers: 2, deadLetters: 1 },
  ];
  const lines = textOf(measured({ ...active, queues })).split('\n');
  expect(lines.filter((line) => line.startsWith('lockstep_queue_'))).toEqual([
    'lockstep_queue_messages{queue="orders"} 5',
    'lockstep_queue_bytes{queue="orders"} 70',
    'lockstep_queue_oldest_seconds{queue="orders"} 9',
    'lockstep_queue_fill_ratio{queue="orders"} 0.5',
    'lockstep_queue_readers{queue="orders"} 2',
    'lockstep_queue_dead_letters{queue="orders"} 1',
    'lockstep_queue_collecting{queue="orders"} 1',
  ]);
  expect(textOf(measured({ ...passive, queues }))).not.toContain('lockstep_queue_');
});

test('the lines of many queues are complete, and are written in slices', () => {
  const queues = Array.from({ length: 1_000 }, (_, n) => ({ ...ORDERS, name: `q${n}` }));
  const snapshot = measured({ ...active, queues });
  const text = textOf(snapshot);
  expect(text.match(/^lockstep_queue_messages\{/gm)).toHaveLength(1_000);
  expect(text.split('\n').length / [...metricsText(snapshot)].length).toBeLessThan(250);
});

function textOf(snapshot: MetricsSnapshot): string {
  const work = metricsText(snapshot);
  for (let step = work.next(); ; step = work.next()) if (step.done === true) return step.value.toString();
}
