/** Runs a shipped pair with server.bat, and kills its active server again and again while clients send. */
import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { otherServer, type ServerName } from '../../src/base/index.ts';
import { AMQP, Messages, MQTT, subscribeDurably } from './clients.ts';
import { Program, ROOT } from './programs.ts';

const KILLS = 10;
const MESSAGES_PER_STEP = 50;
const READER_MS = 2_000;
const SERVERS = ['primary', 'secondary'] as const;

class Pair {
  readonly servers: Record<ServerName, Program>;
  active: ServerName = 'primary';
  readonly #home: string;
  readonly #options: readonly string[];

  constructor(home: string, options: readonly string[]) {
    this.#home = home;
    this.#options = options;
    this.servers = { primary: this.script('primary'), secondary: this.script('secondary') };
  }

  get standby(): Program {
    return this.servers[otherServer(this.active)];
  }

  script(server: ServerName, ...words: string[]): Program {
    return new Program([join(ROOT, 'scripts/server.bat'), server, ...words, ...this.#options], {
      NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --import=${new URL('count-flushes.mjs', import.meta.url).href}`,
      FLUSH_COUNTER: this.#counter(server),
    });
  }

  flushes(server: ServerName): number {
    return statSync(this.#counter(server)).size;
  }

  async url(protocol: string): Promise<URL> {
    const pattern = new RegExp(`Clients connect to .*?(${protocol}://[\\d.:]+)`);
    return new URL(await this.servers[this.active].prints(pattern));
  }

  /** Waits until the server has printed these states of its own, in this order. */
  async passesThrough(server: ServerName, ...states: string[]): Promise<void> {
    const lines = states.map((state) => `${server} Server switched to ${state} `);
    await this.servers[server].prints(new RegExp(lines.join('.*'), 'is'));
  }

  async waitUntilProtected(): Promise<void> {
    await Promise.all([
      this.passesThrough(this.active, 'ACTIVE_SYNC', 'ACTIVE'),
      this.passesThrough(otherServer(this.active), 'WAITING', 'PASSIVE_SYNC', 'PASSIVE'),
    ]);
  }

  async failOver(): Promise<void> {
    const killed = this.active;
    await this.servers[killed].killServer();
    this.active = otherServer(killed);
    await this.passesThrough(this.active, 'STANDALONE');
    this.servers[killed] = this.script(killed);
    await this.waitUntilProtected();
  }

  #counter(server: ServerName): string {
    return join(this.#home, `${server}.flushes`);
  }
}

/** Yields a line for each result. `options`: those of server.bat. */
export async function* checkTrial(home: string, options: readonly string[]): AsyncGenerator<string> {
  const pair = new Pair(home, options);
  const first = await pair.servers.primary.prints(/(\w+) Server switched to ACTIVE /);
  pair.active = first === 'Primary' ? 'primary' : 'secondary';
  await pair.waitUntilProtected();
  yield `checked: server.bat starts both servers, which become ACTIVE and PASSIVE, in ${home}`;

  const streams = [new Messages(MQTT), new Messages(AMQP)];
  await subscribeDurably(await pair.url('mqtt'));
  for (let kill = 1; kill <= KILLS; kill += 1) {
    for (const messages of streams) await checkFlushes(pair, messages);
    const stops = await Promise.all(streams.map((messages) => startSending(pair, messages)));
    const hasReader = kill % 3 === 0;
    const closeFiles = hasReader ? await openFiles(await pair.standby.prints(/ Store: (.+)/)) : null;
    await Promise.all([pair.failOver(), closeFiles && sleep(READER_MS).then(closeFiles)]);
    for (const stop of stops) stop();
    yield `checked: kill ${kill} of ${KILLS}, the ${pair.active} takes over${hasReader ? ' while a reader has its files open' : ''}`;
  }
  yield `checked: both servers flush their journal for each message (${SERVERS.map((name) => `${name}: ${pair.flushes(name)} flushes`).join(', ')})`;

  for (const messages of streams) {
    const { name } = messages.protocol;
    const received = await messages.receiveAll(await pair.url(name));
    assert(
      received.every((number, at) => number > (received[at - 1] ?? 0)),
      `messages over ${name} have arrived twice or out of order`,
    );
    yield `checked: all ${messages.acknowledged.length} acknowledged ${name.toUpperCase()} messages arrive, once and in order`;
  }
  await checkCommands(pair);
  yield 'checked: status, switchover, stop, a second start and a wrong command, with their exit codes';
}

const startSending = async (pair: Pair, messages: Messages): Promise<() => void> =>
  messages.startSending(await pair.url(messages.protocol.name), MESSAGES_PER_STEP);

/** A kill loses nothing that Windows has in its cache, so only a count shows a missing flush. */
async function checkFlushes(pair: Pair, messages: Messages): Promise<void> {
  const before = SERVERS.map((name) => ({ name, flushes: pair.flushes(name) }));
  const acknowledgedBefore = messages.acknowledged.length;
  const stop = await startSending(pair, messages);
  stop();
  const acknowledged = messages.acknowledged.length - acknowledgedBefore;
  for (const { name, flushes } of before) {
    const added = pair.flushes(name) - flushes;
    assert(
      added >= acknowledged,
      `the ${name} flushed its journal ${added} times for ${acknowledged} messages`,
    );
  }
}

/** Skips a directory that the server removes meanwhile, such as that of its warm-up. */
async function pathsBelow(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { withFileTypes: true }).catch(() => []);
  const paths = entries.map(async (entry) => {
    const path = join(directory, entry.name);
    return entry.isDirectory() ? pathsBelow(path) : [path];
  });
  return (await Promise.all(paths)).flat();
}

/** Opens all files below a directory, as a backup program does. Returns a function that closes them. */
async function openFiles(directory: string): Promise<() => Promise<unknown>> {
  const opened = await Promise.allSettled((await pathsBelow(directory)).map((path) => open(path)));
  const files = opened.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  assert(files.length > 0, `no file in ${directory} can be read`);
  return () => Promise.all(files.map((file) => file.close()));
}

async function checkCommands(pair: Pair): Promise<void> {
  const [first, second] = [pair.active, otherServer(pair.active)];
  await pair.script(first, 'status').exitsWith(0);
  await pair.script(first).exitsWith(4);
  await pair.script(first, 'dance').exitsWith(2);
  await pair.script(first, 'switchover').exitsWith(0);
  await pair.passesThrough(second, 'ACTIVE');
  for (const [name, status] of [
    [first, 10],
    [second, 6],
  ] as const) {
    await pair.script(name, 'stop').exitsWith(0);
    await pair.servers[name].exitsWith(0);
    await pair.script(second, 'status').exitsWith(status);
  }
}
