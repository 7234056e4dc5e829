/**
 * `lockstep move activemq` with interruptions, and with messages that can't move. Source: docs/setup/from-activemq.md.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { otherServer } from '../../src/base/index.ts';
import { accessText, importActiveMq } from '../../src/setup/index.ts';
import { authorizationXml, connectorsXml, policiesXml } from '../support/activemq-conf.ts';
import { freePort, freePorts } from '../support/free-ports.ts';
import {
  ActiveMqSite,
  bodies,
  filledQueues,
  runMove,
  siteXml,
  startMove,
} from '../support/processes/activemq-site.ts';
import { listeningPair } from '../support/processes/listening-pair.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const WILDCARD_QUEUE = 'Consumer.a.VirtualTopic.>';
const LAST = 'the-last-message';

/** How a broker shows its queues. Only the first two have counts. */
type Counts = 'jmx' | 'plugin' | 'advisories' | 'none';

const LOGIN = { user: 'ann', password: 'ann-secret' };
/** With advisories, ActiveMQ lets nobody connect who may not create their topics. */
const NARROW_RIGHTS = `<simpleAuthenticationPlugin><users><authenticationUser username="ann" password="ann-secret" groups="shop"/></users></simpleAuthenticationPlugin>${authorizationXml(
  '<authorizationEntry queue="shop.*" read="shop" write="shop" admin="shop"/><authorizationEntry topic="ActiveMQ.Advisory.>" admin="shop"/>',
)}`;

/** Brokers with the same directory are a master and its slave. */
async function startBroker(
  directory: string,
  port: number,
  counts: Counts,
  {
    jmxPort,
    plugins = counts === 'plugin' ? '<statisticsBrokerPlugin/>' : '',
  }: Readonly<{ jmxPort?: number; plugins?: string }> = {},
): Promise<ActiveMqSite> {
  const file = join(directory, `${port}.xml`);
  const management =
    jmxPort === undefined
      ? ''
      : `<managementContext><managementContext createConnector="true" connectorHost="127.0.0.1" connectorPort="${jmxPort}"/></managementContext>`;
  await writeFile(
    file,
    siteXml(
      `${policiesXml('<policyEntry queue="tight" memoryLimit="20kb"/>')}${management}<persistenceAdapter><kahaDB directory="${directory}/kahadb" journalMaxFileLength="4mb">
        <locker><shared-file-locker lockAcquireSleepInterval="200"/></locker>
      </kahaDB></persistenceAdapter>${plugins && `<plugins>${plugins}</plugins>`}${connectorsXml(`tcp://127.0.0.1:${port}`)}`,
      `dataDirectory="${directory}" advisorySupport="${counts !== 'none'}" useJmx="${counts === 'jmx'}"`,
    ),
  );
  const site = new ActiveMqSite(directory);
  await site.step('broker', file);
  await site.step(
    'connect',
    `tcp://127.0.0.1:${port}?jms.watchTopicAdvisories=false`,
    plugins === NARROW_RIGHTS ? LOGIN : {},
  );
  return site;
}

async function start(counts: Counts, sets: readonly string[] = [], plugins?: string) {
  const [directory, port] = [await scratchDirectory('move'), await freePorts(2)];
  const [site, running] = await Promise.all([
    startBroker(directory, port, counts, { plugins }),
    listeningPair(['openwire'], sets),
  ]);
  const file = {
    activemq: { url: `failover:(tcp://127.0.0.1:${port},tcp://127.0.0.1:${port + 1})?randomize=false` },
    lockstep: { url: `failover:(${running.urlsOf('openwire').join()})` },
    ...(counts === 'jmx' && { jmx: site.jmx }),
  };
  return { ...running, site, directory, port, file };
}

/** Returns the URL of a line to a broker, which passes nothing more to it once it has delivered `LAST`. */
async function lineThatFails(to: number): Promise<string> {
  const port = await freePort();
  const line = createServer((client) => {
    const broker = connect(to, '127.0.0.1');
    client.pipe(broker).pipe(client);
    broker.on('data', (bytes) => void (bytes.includes(LAST) && client.unpipe(broker).resume()));
    for (const socket of [client, broker])
      socket.on('error', () => undefined).on('close', () => [client, broker].forEach((one) => one.destroy()));
  });
  onTestFinished(() => void line.close());
  await once(line.listen(port, '127.0.0.1'), 'listening');
  return `tcp://127.0.0.1:${port}`;
}

test('a mover that is killed while both brokers have a batch leaves each message once, in either direction', async () => {
  const { pair, active, portsOf, site, port, file } = await start('plugin');
  const sent = await site.step('send', 'orders', { count: 6, last: LAST, ttl: 600_000, show: true });
  const first = await startMove(pair, { ...file, activemq: { url: await lineThatFails(port) } });
  await pair.until('the batch', async () => (await filledQueues(pair, active))['orders'] ?? null);
  first.command.kill('SIGKILL');
  await first.result;
  expect(await site.step('browse', 'orders')).toEqual(sent);
  expect((await runMove(pair, file, '--back')).output).toMatch(/a move to the pair was interrupted/);
  // 0.7.0 left no record of the name.
  await pair
    .client(active)
    .post('/declared-queues', { type: 'delete', name: 'lockstep.move.receipts.lockstep.move' });
  expect((await runMove(pair, file, '--receipts', 'other')).output).toMatch(
    /Finish it with --receipts lockstep\.move\./,
  );
  await site.step('receive', WILDCARD_QUEUE);
  await site.step('send', 'topic://VirtualTopic.news');
  expect(await runMove(pair, file)).toMatchObject({ code: 0 });
  expect(await filledQueues(pair, active)).toEqual({ orders: [6, 0], [WILDCARD_QUEUE]: [1, 0] });
  await pair.client(active).post('/declared-queues', { type: 'purge', name: WILDCARD_QUEUE });

  const toPair = await lineThatFails(portsOf('openwire')[active === 'primary' ? 0 : 1] ?? 0);
  const second = await startMove(pair, { ...file, lockstep: { url: toPair }, receipts: 'spare' }, '--back');
  await pair.until('the batch', async () => ((await site.step('browse', 'orders')).length > 0 ? true : null));
  second.command.kill('SIGINT');
  expect((await second.result).output).toMatch(/^Interrupted\. .* run the command again/m);
  expect(await filledQueues(pair, active)).toEqual({ orders: [6, 0] });
  expect((await runMove(pair, file, '--back')).output).toMatch(/Finish it with --receipts spare\./);
  expect(await runMove(pair, file, '--back', '--receipts', 'spare')).toMatchObject({ code: 0 });
  expect(await filledQueues(pair, active)).toEqual({});
  const { queues } = await pair.client(active).get('/declared-queues', {});
  expect(queues.map(({ name }) => name).join()).not.toMatch(/lockstep|spare/);
  expect(await site.step('receive', 'orders', { count: 6 })).toEqual(sent);
});

test(
  "a user with only the site's own names moves them through a failover of each broker, without advisories or counts",
  { tags: ['long'] },
  async () => {
    const imported = ['access.queueAdmin=rule', 'access.withoutRules=deny', 'access.jmsxUserId=sender'];
    const started = await start('none', imported, NARROW_RIGHTS);
    const { pair, active, site, directory, port } = started;
    const slave = startBroker(directory, port + 1, 'advisories', { plugins: NARROW_RIGHTS });
    const request = { directory, hasCertificate: false, environment: {} };
    const { access, moveFile } = await importActiveMq(join(directory, `${port}.xml`), request);
    await writeFile(join(directory, 'access.yaml'), accessText(access, []));
    expect(await pair.run('access add', active, [join(directory, 'access.yaml')])).toMatchObject({ code: 0 });
    const [activemq, lockstep] = [started.file.activemq, started.file.lockstep].map((one) => ({
      ...one,
      ...LOGIN,
    }));
    const file = { ...parse(moveFile), activemq, lockstep, queues: ['shop.*'] };
    const sent = await site.step('send', 'shop.orders', { count: 4_000, show: true });

    expect((await runMove(pair, { activemq, lockstep }, '--dry-run')).output).toMatch(
      /not authorized to read from: queue:\/\/lockstep\.move\)\. With --receipts/,
    );
    const { output: lacking } = await runMove(pair, { ...file, queues: undefined }, '--dry-run');
    for (const expected of [
      /the list of queues\n.*read from: topic:\/\/ActiveMQ\.Advisory\.Queue.*\n.*read from: queue:\/\/>.*\n.*under queues/,
      /the scheduler\n.*write to: topic:\/\/ActiveMQ\.Scheduler\.Management/,
      /retained MQTT messages.*read from: topic:\/\/>/,
    ])
      expect(lacking).toMatch(expected);

    const { result } = await startMove(pair, file);
    const movedAt = async (server: typeof active) =>
      (await filledQueues(pair, server))['shop.orders']?.[0] ?? 0;
    await pair.until('a batch', async () => (await movedAt(active)) || null);
    pair.server(active).kill('SIGKILL');
    const survivor = otherServer(active);
    await site.kill();
    const { code, output } = await result;
    expect(code, output).toBe(5);
    expect(output.match(/^not complete.*/gm)).toEqual([
      "not complete: the comparison with ActiveMQ's own counts",
    ]);
    expect(output).toMatch(/^lost the connection to [^]*^Moved 4,000 messages to the pair/m);
    expect(await runMove(pair, file, '--unchecked')).toEqual({
      code: 0,
      output: "Moved 0 messages to the pair. This was not compared with ActiveMQ's own counts.",
    });
    const { queues } = await pair.client(survivor).get('/declared-queues', {});
    expect(queues.map(({ name }) => name)).toEqual(['shop.orders']);
    await (await slave).step('connect', lockstep.url, LOGIN);
    expect(await (await slave).step('receive', 'shop.orders', { count: 4_000 })).toEqual(sent);
  },
);

test('what stays behind is named, and the rest moves', { tags: ['long'] }, async () => {
  const { pair, active, site, port, file } = await start('jmx', ['amqp.messageSizeMax=100000']);
  const limits = { few: { messagesMax: 3, whenFull: 'dropOldest' }, small: { sizeMax: 20_000 } };
  for (const [name, settings] of Object.entries(limits))
    await pair.client(active).post('/declared-queues', { type: 'create', name, settings });
  await site.step('send', 'few', { count: 5 });
  await site.step('send', 'small', { count: 12, size: 2_000 });
  await site.step('send', 'a+b');
  await site.step('send', 'mixed', { _AMQ_DUPL_ID: 'one' });
  const [large = ''] = await site.step('send', 'mixed', { size: 200_000, show: true });
  await site.step('send', 'mixed', { count: 2 });
  await site.step('send', 'reports', { AMQ_SCHEDULED_CRON: '0 0 29 2 *' });
  await site.step('send', 'reports', { AMQ_SCHEDULED_DELAY: 900_000, ttl: 1_000, count: 2 });
  await site.step('connect', `tcp://127.0.0.1:${port}`, { clientId: 'billing' });
  await site.step('receive', 'topic://prices', { durable: 'all' });
  await site.step('send', 'topic://prices', { count: 30 });
  await site.step('connect', `tcp://127.0.0.1:${port}`);
  await site.step('send', 'busy', { count: 2 });
  await site.step('hold', 'busy', { count: 2 });
  await site.step('hold', 'idle');
  await site.step('send', 'DLQ.parked');
  await site.step('send', 'topic://plant.setpoint', { 'ActiveMQ.Retain': true });
  for (const [queue, use] of Object.entries({ few: 'other messages', idle: 'consumers' }))
    expect((await runMove(pair, file, '--receipts', queue)).output).toContain(`it has ${use} in ActiveMQ`);

  await pair.client(active).post('/declared-queues', { type: 'create', name: 'kept' });
  const { code, output } = await runMove(pair, file, '--timeout', '3s', '--receipts', 'kept');
  expect(code, output).toBe(5);
  for (const expected of [
    /subscription all of billing\n {2}it has 30 messages\. To move it.*\n {2}ActiveMQ still counts 30 /,
    /queue a\+b\n {2}ID:.* refuses it: .*can't contain \+/,
    /queue busy\n {2}the broker does not deliver 2 of its messages/,
    /queue few\n {2}few is full.*\n {2}ActiveMQ still counts 2 messages/,
    /queue small\n {2}small is full/,
    /keeps 1 retained MQTT message, .*plant\/setpoint/,
    /the queue kept stays empty in the pair/,
    /^moved 1 message from the queue DLQ\.parked to DLQ\.parked/m,
    new RegExp(
      `queue mixed\\n {2}${/id=(\S+)/.exec(large)?.[1]}: .*messageSizeMax.*\\n {2}To give up a message`,
    ),
    /scheduler\n {2}the job ID:.* for queue:\/\/reports: it repeats.*\n {2}ActiveMQ does not show 2 of/,
  ])
    expect(output).toMatch(expected);
  const moved = await filledQueues(pair, active);
  expect(moved).toEqual({ 'DLQ.parked': [1, 0], few: [3, 0], mixed: [3, 0], small: [expect.any(Number), 0] });
  expect(bodies(await site.step('browse', 'few'))).toEqual(['m3', 'm4']);
  expect(await site.step('browse', 'small')).toHaveLength(12 - (moved['small']?.[0] ?? 0));
  expect(await site.step('browse', 'mixed')).toEqual([large]);

  await site.step('connect', file.lockstep.url);
  const tight = await site.step('send', 'tight', { count: 60, show: true });
  const back = await runMove(pair, { ...file, queues: ['mixed', 'tight'] }, '--back', '--timeout', '3s');
  expect(back.code, back.output).toBe(0);
  await site.step('connect', `tcp://127.0.0.1:${port}`);
  expect(await site.step('receive', 'tight', { count: 60 })).toEqual(tight);
  // The pair still remembers the _AMQ_DUPL_ID.
  expect((await runMove(pair, { ...file, queues: ['mixed'] })).output).toMatch(
    /^moved 3 messages from the queue mixed/m,
  );
  expect(await filledQueues(pair, active)).toEqual(moved);
});

test("the counts come from the master's JMX port, even after a failover", { tags: ['long'] }, async () => {
  const { pair, site, directory, port, file } = await start('jmx');
  const jmxPort = await freePorts(2);
  const slave = startBroker(directory, port + 1, 'jmx', { jmxPort: jmxPort + 1 });
  await site.step('connect', `tcp://127.0.0.1:${port}`, { clientId: 'billing:1' });
  await site.step('receive', 'topic://VirtualTopic.>', { durable: 'some, all', selector: 'n < 700' });
  for (const queue of [WILDCARD_QUEUE, 'Consumer.a.VirtualTopic.news']) await site.step('receive', queue);
  await site.step('send', 'topic://VirtualTopic.news', { count: 900 });
  await site.step('send', 'ActiveMQ.DLQ', { count: 600 });
  await site.kill();
  await slave;

  const [closed, open] = [jmxPort, jmxPort + 1].map((one) => `127.0.0.1:${one}`);
  const subscriptions = [{ clientId: 'billing:1', name: 'some, all' }];
  const moveWith = (addresses: unknown[], ...flags: string[]) =>
    runMove(pair, { ...file, subscriptions, jmx: { addresses } }, ...flags);
  const other = await startBroker(await scratchDirectory('other'), await freePort(), 'jmx');
  expect(await moveWith([closed, process.pid, ...other.jmx.addresses], '--dry-run')).toEqual({
    code: 5,
    output: expect.stringMatching(/JMX failed at .*refused.*no Java process.*not the master/),
  });
  expect((await moveWith([closed, open], '--dry-run')).output).toContain('A move would take 3,100 messages');
  expect((await moveWith([closed, open])).output).toContain(
    'Moved 3,100 messages to the pair. The counts agree',
  );
});
