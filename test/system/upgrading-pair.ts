/** A pair whose servers change between this release and the last one, under load in MQTT, AMQP, OpenWire and STOMP. */
import { expect, onTestFinished } from 'vitest';
import { JmsLoad } from '../../scripts/chaos/jms-load.ts';
import {
  byJmsProtocol,
  JMS_PROTOCOLS,
  otherServer,
  required,
  type ServerName,
} from '../../src/base/index.ts';
import { IDLE_TIMEOUT_MS } from '../../src/verify/simulator/jms/failover-connection.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair, Traffic } from '../support/processes/traffic.ts';
import { addListeners } from './stores/amqp-contents.ts';
import { expectEqualStores } from './stores/open.ts';

type Release = 'current' | 'last';

/** Each method that changes a running server also waits until the clients make progress again. */
export class UpgradingPair {
  readonly pair: PairUnderTest;
  readonly jmsPorts = byJmsProtocol(() => ({ primary: 0, secondary: 0 }));
  readonly #programs: Readonly<Record<Release, string>>;
  readonly #releaseSettings: Record<ServerName, readonly string[]> = { primary: [], secondary: [] };
  #load: Readonly<{ mqtt: Traffic; jms: JmsLoad }> | null = null;

  private constructor(pair: PairUnderTest, last: string) {
    this.pair = pair;
    this.#programs = { current: pair.hosts.primary.main, last };
  }

  /** Both servers have this release, and are not started. Null if the last release can't be built. */
  static async create(sets: readonly string[] = []): Promise<UpgradingPair | null> {
    const last = await releasedProgram(LAST_RELEASE);
    if (last === null) return null;
    return new UpgradingPair(await freshPair([`amqp.idleTimeout=${IDLE_TIMEOUT_MS}`, ...sets]), last);
  }

  /** For the next start of each server. */
  async addListeners(): Promise<void> {
    for (const protocol of JMS_PROTOCOLS)
      Object.assign(this.jmsPorts[protocol], await addListeners(this.pair, protocol));
  }

  /** For its next start. `sets` last until the next installation. */
  install(name: ServerName, release: Release, sets: readonly string[] = []): void {
    const { hosts, serverSettings } = this.pair;
    hosts[name] = { ...hosts[name], main: this.#programs[release] };
    serverSettings[name] = [
      ...serverSettings[name].filter((one) => !this.#releaseSettings[name].includes(one)),
      ...sets,
    ];
    this.#releaseSettings[name] = sets;
  }

  /** Runs this release's command, whichever release the server has. */
  async runAsCurrent(
    command: string,
    name: ServerName,
    more: readonly string[],
  ): ReturnType<PairUnderTest['run']> {
    const { hosts } = this.pair;
    const installed = hosts[name];
    hosts[name] = { ...installed, main: this.#programs.current };
    return this.pair.run(command, name, more).finally(() => (hosts[name] = installed));
  }

  async startLoad(): Promise<void> {
    const jms = new JmsLoad(this, 1);
    onTestFinished(() => jms.end());
    this.#load = { jms, mqtt: await Traffic.start(this.pair, 200) };
    await this.expectProgress();
  }

  /** Waits for acknowledgements in each protocol for which the active server has a listener. */
  async expectProgress(): Promise<void> {
    if (this.#load === null) return;
    const { pair } = this;
    const { mqtt, jms } = this.#load;
    const before = jms.counts;
    await mqtt.waitForAcks();
    const active = await pair.until('an active server', async () => {
      for (const server of Object.values(pair.servers))
        if (/^(?:ACTIVE|STANDALONE)/.test((await pair.state(server.name)) ?? '')) return server;
      return null;
    });
    if (!active.process.spawnargs.includes('listeners.amqp.enabled=true')) return;
    await pair.until('progress in AMQP, OpenWire and STOMP', async () => {
      const { accepted, commits, receipts } = jms.counts;
      const hasMore = accepted > before.accepted && commits > before.commits && receipts > before.receipts;
      return (hasMore && jms.isConnected) || null;
    });
  }

  async stop(standby: ServerName): Promise<void> {
    this.pair.server(standby).kill('SIGTERM');
    expect(await this.pair.server(standby).ended).toBe(0);
    await this.pair.waitForState(otherServer(standby), 'STANDALONE');
    await this.expectProgress();
  }

  async replace(standby: ServerName, release: Release, sets: readonly string[] = []): Promise<void> {
    await this.stop(standby);
    this.install(standby, release, sets);
    this.pair.start(standby);
    await this.pair.waitUntilProtected();
    await this.expectProgress();
  }

  async switchTo(standby: ServerName): Promise<void> {
    expect(await this.pair.run('switchover', otherServer(standby))).toMatchObject({ code: 0 });
    expect(await this.pair.waitUntilProtected()).toMatchObject({ active: standby });
    await this.expectProgress();
  }

  /** Kills the server and starts it again. `alone`: the other one is stopped, so it can't serve meanwhile. */
  async kill(name: ServerName, how: 'protected' | 'alone' = 'protected'): Promise<void> {
    const { pair } = this;
    pair.server(name).kill('SIGKILL');
    await pair.server(name).ended;
    if (how === 'alone') pair.start(name);
    await pair.waitForState(how === 'alone' ? name : otherServer(name), 'STANDALONE');
    await this.expectProgress();
    if (how === 'alone') return;
    pair.start(name);
    await pair.waitUntilProtected();
  }

  /** Ends the load and the servers. Compares what the clients have sent and received, and the two stores. */
  async expectNothingLost(): Promise<void> {
    const { mqtt, jms } = required(this.#load, 'a load');
    await this.pair.waitUntilProtected();
    await Promise.all([mqtt.expectNothingLost(), jms.finish()]);
    await expectEqualStores(this.pair, (broker) => jms.checkStored(broker));
    expect(jms.violations).toEqual([]);
  }
}
