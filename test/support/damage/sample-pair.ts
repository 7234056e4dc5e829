/** A small real pair with every kind of stored thing, and the earlier versions of its files. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import type { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { clientOf, messages, newClient, WILL } from '../../system/stores/contents.ts';
import { pairOfStores } from '../../system/stores/open.ts';
import { filesOfStore, type PairUnderTest } from '../processes/pair.ts';
import { FAILING_READS } from './read-errors.mjs';
import { withEarlierLeaves } from './store-blocks.ts';

const DEVICES = 60;
/** These go into a leaf, into a long value of one page and of several, and into a key of their own. */
const SIZES = [...Array.from({ length: 10 }, () => 60), 900, 900, 900, 900, 20_000];

export class SamplePair {
  readonly pair: PairUnderTest;
  /** The versions of each file by its path, oldest first. */
  readonly #history = new Map<string, Buffer[]>();
  /** What the session `backlog` has yet to receive. */
  #queued: string[] = [];
  #sent = 0;
  readonly #random: SimRandom;

  private constructor(pair: PairUnderTest, random: SimRandom) {
    this.pair = pair;
    this.#random = random;
  }

  /** Adds many sessions to the stores of the latest format, which have the other kinds of data. */
  static async start(random: SimRandom): Promise<SamplePair> {
    const pair = await pairOfStores('format-8', ['store.checkRate=1 GiB']);
    for (const name of SERVERS) {
      pair.hosts[name] = { ...pair.hosts[name], environment: FAILING_READS };
      for (const file of ['other.generation', 'other.generation.copy'])
        await writeFile(join(pair.storePath(name), file), '0\n');
    }
    const { active } = await pair.startBoth();
    const subscribe = async (clientId: string, filter: string): Promise<void> => {
      const client = await clientOf(pair, active, clientId);
      await client.subscribeAsync(filter, { qos: 1 });
      await client.endAsync();
    };
    await subscribe('backlog', 'backlog');
    await Promise.all(
      Array.from({ length: DEVICES }, (_, n) => subscribe(`device ${n}`, `devices/${n % 7}`)),
    );
    // Each store records the result in a file.
    for (const name of SERVERS) await pair.client(name).post('/store-check', {});
    return new SamplePair(pair, random);
  }

  async storeOf(name: ServerName): Promise<string> {
    const root = this.pair.storePath(name);
    return join(root, (await readFile(join(root, 'current'), 'utf8')).trim());
  }

  /** Returns what the blocks of a file may have held before. `wasSameLeaf`: each leaf was written over itself. */
  async historyOf(path: string, wasSameLeaf: boolean): Promise<Buffer[]> {
    const history = this.#history.get(path) ?? [];
    return wasSameLeaf ? [...history, withEarlierLeaves(await readFile(path), history)] : history;
  }

  /** Connects a client with a will, which stays in the middle of receiving a message with QoS 2. */
  async holdMessage(): Promise<void> {
    const { active } = await this.pair.waitUntilProtected();
    const will = { ...WILL, properties: { willDelayInterval: 3_600 } };
    const client = await clientOf(this.pair, active, 'holder', { will });
    onTestFinished(() => client.endAsync(true));
    const held = new Promise((resolve) => (client.options.customHandleAcks = resolve));
    await client.subscribeAsync('held', { qos: 2 });
    client.publish('held', 'a message', { qos: 2 });
    await held;
  }

  /** Remembers the files as they are, and then queues more messages. `isStored`: both servers make a checkpoint. */
  async publish(count: number, isStored = true): Promise<void> {
    const { pair } = this;
    await this.#remember();
    const writer = await clientOf(pair, (await pair.waitUntilProtected()).active, 'writer');
    const texts = Array.from({ length: count }, () =>
      ''.padEnd(this.#random.oneOf(SIZES), `<message ${this.#sent++}>`),
    );
    await Promise.all(texts.map((text) => writer.publishAsync('backlog', text, { qos: 1 })));
    await writer.publishAsync(`devices/${this.#sent % 7}`, 'command', { qos: 2 });
    await writer.endAsync();
    this.#queued.push(...texts);
    for (const name of isStored ? SERVERS : []) await this.checkpoint(name);
  }

  /** A backup begins with a checkpoint. */
  async checkpoint(name: ServerName): Promise<void> {
    for await (const _ of await this.pair.client(name).backup());
  }

  /** Receives the backlog. Returns what has arrived, and what was sent. */
  async receive(active: ServerName): Promise<Readonly<{ got: string[]; sent: string[] }>> {
    const sent = this.#queued;
    this.#queued = [];
    const reader = newClient(this.pair, active, 'backlog');
    const arriving = messages(reader, sent.length);
    let packets: Awaited<typeof arriving> | null = null;
    void arriving.then((all) => (packets = all));
    reader.connect();
    const got = await this.pair.until(`${sent.length} messages`, async () => packets);
    // The server answers in order, so it then has all acknowledgements.
    await reader.publishAsync('unread', '', { qos: 1 });
    await reader.endAsync();
    return { got: got.map(({ payload }) => String(payload)), sent };
  }

  async #remember(): Promise<void> {
    for (const root of SERVERS.map((name) => this.pair.storePath(name)))
      for (const path of (await filesOfStore(root)).map((name) => join(root, name))) {
        const bytes = await readFile(path).catch(() => null);
        if (bytes !== null) this.#history.set(path, [...(this.#history.get(path) ?? []).slice(-7), bytes]);
      }
  }
}
