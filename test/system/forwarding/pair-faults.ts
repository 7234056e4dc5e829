/** Scenarios in which the pair or its line fails while a site forwards. */
import { join } from 'node:path';
import { expect } from 'vitest';
import { otherServer, type ServerName } from '../../../src/base/index.ts';
import { connect, connected, checkDelivery, type Publisher } from '../../support/clients/mqtt-js.ts';
import { RemoteSubscriber } from '../../support/servers/remote-mosquitto.ts';
import {
  EXACT_CLIENT,
  waitForAcks,
  receivedBy,
  expectAllForwarded,
  startPublisher,
  routeOffice,
  WINDOW,
  rowsOf,
  type Site,
} from './site.ts';
import {
  failOver,
  inboxOf,
  kill,
  waitForReport,
  SERVERS,
  waitForStatus,
  sleep,
  switchOver,
  until,
} from './operations.ts';

const cut = ({ lines }: Site, lost?: 'answers'): void =>
  Object.values(lines).forEach((line) => line.cut(lost));
const mend = ({ lines }: Site): void => Object.values(lines).forEach((line) => line.heal());

/** Fulfils when the forwards are sending this publisher's new messages, so that a fault hits them at work. */
async function forwarding(site: Site, publisher: Publisher): Promise<void> {
  const { received } = site.office;
  const [from, number] = [received.length, publisher.sent + 20];
  const next = `${publisher.topic(number)}=${publisher.id}:${number}`;
  await until(site.pair, `${next} at the Mosquitto`, () =>
    ['least', 'exact'].every((forward) => received.includes(`${forward}/${next}`, from)),
  );
}

/** Freezes the active server until the other one has forwarded new messages, and for at least `ms`. */
async function freeze(site: Site, publisher: Publisher, ms: number): Promise<void> {
  const { pair } = site;
  const { active, passive } = await pair.waitUntilProtected();
  pair.server(active).kill('SIGSTOP');
  const slept = sleep(ms);
  await pair.waitForState(passive, 'STANDALONE');
  // Otherwise the client waits for its keep-alive.
  publisher.client.stream.destroy();
  await Promise.all([slept, forwarding(site, publisher)]);
  pair.server(active).kill('SIGCONT');
  await pair.waitUntilProtected();
}

/** Each server is killed once, when the database has stored a batch and its answer is lost. */
export async function failoversInDoubt(site: Site): Promise<void> {
  const { pair, lines } = site;
  const publisher = await startPublisher(site, 'in-doubt');
  for (const _ of SERVERS) {
    const { lostResponses } = lines.database;
    lines.database.cut('answers');
    await until(pair, 'a lost answer', () => lines.database.lostResponses > lostResponses);
    await failOver(pair);
    lines.database.heal();
    const stored = (await rowsOf(site)).length;
    await expect
      .poll(async () => (await rowsOf(site)).length, { timeout: 60_000 })
      .toBeGreaterThan(stored + 100);
  }
  await expectAllForwarded(site, publisher);
  expect(pair.transcript()).not.toContain('LS_FORWARD_POSITION');
}

/** Each round has a cut line, a killed server, a frozen server and a switchover. */
export async function faultSequence(site: Site, rounds: number): Promise<void> {
  const { pair } = site;
  const publisher = await startPublisher(site, 'rounds');
  const repeats = (): number => checkDelivery([publisher], inboxOf(receivedBy(site, 'least'))).duplicates;
  for (let round = 0; round < rounds; round += 1) {
    const outage = async (): Promise<void> => {
      cut(site, round % 2 === 0 ? 'answers' : undefined);
      await waitForAcks(pair, publisher, 100);
      mend(site);
    };
    for (const fault of [
      outage,
      () => failOver(pair),
      () => freeze(site, publisher, 0),
      () => switchOver(pair),
    ]) {
      const before = repeats();
      await fault();
      await forwarding(site, publisher);
      expect(repeats() - before, `repeats with QoS 1 in round ${round}`).toBeLessThanOrEqual(WINDOW);
    }
  }
  await expectAllForwarded(site, publisher);
}

export async function switchovers(site: Site, times: number): Promise<void> {
  const publisher = await startPublisher(site, 'switchovers');
  for (let left = times; left > 0; left -= 1) {
    await forwarding(site, publisher);
    await switchOver(site.pair);
  }
  expect(await expectAllForwarded(site, publisher)).toEqual({ least: 0, service: 0 });
}

/** `firsts`: for each outage, the server that is started first. */
export async function bothOff(site: Site, firsts: readonly ServerName[]): Promise<void> {
  const { pair } = site;
  const publisher = await startPublisher(site, 'both-off');
  for (const first of firsts) {
    await forwarding(site, publisher);
    await pair.waitUntilProtected();
    cut(site, 'answers');
    await waitForAcks(pair, publisher, 100);
    await Promise.all(SERVERS.map((name) => kill(pair, name)));
    await pair.start(first).line(/switched to WAITING/);
    pair.start(otherServer(first));
    await pair.waitUntilProtected();
    await waitForAcks(pair, publisher);
    mend(site);
  }
  await expectAllForwarded(site, publisher);
}

export async function frozenActive(site: Site, ms: number): Promise<void> {
  const publisher = await startPublisher(site, 'frozen');
  await forwarding(site, publisher);
  await freeze(site, publisher, ms);
  await forwarding(site, publisher);
  await expectAllForwarded(site, publisher);
}

/**
 * The pair goes back to a backup while the Mosquitto waits for the second half of messages with QoS 2. New messages then
 * get the packet identifiers of those.
 */
export async function restoredPair(site: Site): Promise<void> {
  const { pair, lines } = site;
  const { active, passive } = await pair.waitUntilProtected();
  await expectAllForwarded(site, await startPublisher(site, 'before-backup'));
  const file = join(pair.home, 'pair.backup');
  expect(await pair.run('backup --on', active, ['--output', file])).toMatchObject({ code: 0 });
  lines.broker.cut('answers');
  const { lostResponses } = lines.broker;
  const forgotten = await startPublisher(site, 'after-backup');
  await forgotten.finish();
  await forgotten.end();
  await until(pair, 'lost answers', () => lines.broker.lostResponses > lostResponses);
  await Promise.all(SERVERS.map((name) => kill(pair, name)));
  mend(site);
  expect(await pair.run('restore', active, [file, '--replace'])).toMatchObject({ code: 0 });
  await pair.start(active).line(/does not serve/);
  const forced = await pair.run(
    'force-active',
    active,
    ['--why', 'a test', '--end-quarantine'],
    `${passive} is off\n`,
  );
  expect(forced, pair.transcript()).toMatchObject({ code: 0 });
  pair.start(passive);
  await pair.waitUntilProtected();
  await expectAllForwarded(site, await startPublisher(site, 'after-restore'));
}

/** Commands come from the Mosquitto while the active server is killed. Then the Mosquitto loses the session. */
export async function inboundCommands(site: Site, takeovers: number): Promise<void> {
  const { pair, office, remote, lines } = site;
  const panel = connect(pair, { clientId: 'panel', clean: false, resubscribe: false });
  const heard: number[] = [];
  panel.on('message', (_, payload) => heard.push(Number(payload.toString())));
  await connected(panel);
  await panel.subscribeAsync('office/cmd/#', { qos: 2 });
  let sent = 0;
  const command = (): void => void office.client.publish('cmd/press', String((sent += 1)), { qos: 2 });
  const arrive = (through: number): Promise<void> => until(pair, 'commands', () => heard.includes(through));
  const timer = setInterval(command, 10);
  try {
    for (let left = takeovers; left > 0; left -= 1) {
      await arrive(sent + 20);
      await failOver(pair);
    }
    clearInterval(timer);
    await arrive(sent);

    lines.broker.cut();
    await new RemoteSubscriber(remote.port, 'nothing', {
      clientId: EXACT_CLIENT,
      clean: true,
      reconnectPeriod: 0,
    }).ready;
    lines.broker.heal();
    await until(pair, 'an event', async () =>
      (await waitForReport(pair, 'exact')).some(({ why }) => why.includes('cmd/# may be missing')),
    );
    command();
    await arrive(sent);
    expect(heard).toEqual(Array.from({ length: sent }, (_, n) => n + 1));
  } finally {
    clearInterval(timer);
    await panel.endAsync(true);
  }
}

/** `isRestarted`: the standby checks when it starts; otherwise the test waits for its next check, and for events. */
export async function blockedStandby(site: Site, isRestarted: boolean): Promise<void> {
  const { pair } = site;
  const { active, passive } = await pair.waitUntilProtected();
  await routeOffice(pair, passive, '127.0.0.9');
  if (isRestarted) {
    await kill(pair, passive);
    pair.start(passive);
    await pair.waitUntilProtected();
  }
  const isBlocked = async (): Promise<boolean> =>
    (await pair.status(passive))?.forwards?.some(({ unreachable }) => unreachable !== null) === true;
  await until(pair, 'a standby that knows', isBlocked, 400_000);
  const { output } = await pair.run('forward list --on', active);
  expect(output).toMatch(
    new RegExp(`exact .*the ${passive} could not take over this forward: forwards.exact.to: office.test`),
  );
  expect(output).not.toMatch(/historian .*could not/);
  const isTold = async (why: RegExp): Promise<boolean> =>
    why.test((await waitForReport(pair, 'exact')).at(-1)?.why ?? '');
  await waitForStatus(pair, 'exact', ({ blocked }) => blocked !== undefined);
  if (!isRestarted) await until(pair, 'an event', () => isTold(/the standby could not take it over/));
  await routeOffice(pair, passive, '127.0.0.1');
  if (!isRestarted) await until(pair, 'an event that all is well', () => isTold(/^$/));
  expect(await pair.waitUntilProtected()).toEqual({ active, passive });
}
