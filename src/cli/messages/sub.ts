/** `lockstep sub`: prints messages, and acknowledges each one after it is printed. */
import { Option, type Command } from 'commander';
import { isUtf8, sharedFilter, type Publish } from '../../core/mqtt/index.ts';
import { outputEnd } from '../terminal/output-end.ts';
import { sanitise } from '../terminal/sanitise.ts';
import {
  clientCommand,
  parseCount,
  asUsageError,
  waitForInterrupt,
  mqttText,
  startClient,
  usageError,
  type ClientFlags,
} from './client-options.ts';

type SubFlags = ClientFlags & Readonly<{ topic: readonly string[]; count?: number; json: boolean }>;

const RECEIVE_MAX = 100;

export function addSubCommand(program: Command): void {
  clientCommand(program, 'sub', 'subscribe to MQTT topics and print their messages, also through a failover')
    .argument('[filters...]', "topics or filters, for example 'plant/#' or '$queue/orders'")
    .option(
      '-t, --topic <filter>',
      'same as a filter argument; repeatable',
      (one, all: string[]) => [...all, one],
      [],
    )
    .option('-C, --count <number>', 'exit after this many messages', parseCount)
    .option('--json', 'print each message as one line of JSON', false)
    .option(
      '-i, --client-id <id>',
      'client ID; the pair then keeps its messages until it comes back',
      mqttText,
    )
    // People who know mosquitto_sub type it to see the topics, which are always shown.
    .addOption(new Option('-v, --verbose').hideHelp())
    .action(async (typed: readonly string[], flags: SubFlags) => {
      const filters = [...typed, ...flags.topic];
      if (filters.length === 0)
        throw usageError(
          'the topic',
          "it is missing. Put it in single quotes, for example: lockstep sub '#'",
        );
      for (const filter of filters)
        await asUsageError(JSON.stringify(filter), () => checkFilter(mqttText(filter)));
      if (flags.qos === 0 && flags.count !== undefined && filters.some(isShared))
        throw usageError(
          '-q 0 with --count',
          'the queue would lose the messages after the last one. Use -q 1',
        );
      await subscribe(filters, flags);
    });
}

/** Each of its messages goes to only one client. */
const isShared = (filter: string): boolean => /^\$(queue|share)\//.test(filter);

function checkFilter(filter: string): void {
  try {
    sharedFilter(5, filter);
  } catch {
    throw new Error(
      'it is not a valid filter. + must be a whole level, and # the whole last level, for example plant/+/alarm/#',
    );
  }
}

async function subscribe(filters: readonly string[], flags: SubFlags): Promise<void> {
  const { count = Infinity, clientId = '', json, qos } = flags;
  let [printed, finish] = [0, (): void => undefined];
  const finished = new Promise<void>((resolve) => (finish = resolve));
  const client = await startClient('sub', flags, {
    // With a count, the client takes no message of a queue that it would have to give back.
    receiveMax: count !== Infinity && filters.some(isShared) ? 1 : RECEIVE_MAX,
    message: (message, acknowledge) => {
      if (printed === count) return;
      const number = (printed += 1);
      process.stdout.write(json ? jsonLine(message) : textLine(message), (error) => {
        if (error) return;
        acknowledge();
        if (number === count) finish();
      });
    },
  });
  void client.subscribe(filters, qos).then(() => console.error(`Subscribed to ${filters.join(', ')}.`));
  try {
    await Promise.race([finished, outputEnd(), client.failed, waitForInterrupt()]);
  } finally {
    await client.close(clientId === '');
  }
  // A pipe that is not being read would keep this process running. Those messages are not acknowledged.
  if (process.stdout.writableLength > 0) process.exit();
}

/** A terminal gets no control characters. A pipe or a file gets the payload as it is. */
const textLine = ({ topic, payload }: Publish): string | Buffer =>
  process.stdout.isTTY
    ? sanitise(`${topic} ${payload.toString()}\n`)
    : Buffer.concat([Buffer.from(`${topic} `), payload, Buffer.from('\n')]);

function jsonLine({ topic, payload, qos, isRetained }: Publish): string {
  const content = isUtf8(payload)
    ? { payload: payload.toString() }
    : { payloadBase64: payload.toString('base64') };
  const line = `${JSON.stringify({ topic, ...content, qos, retained: isRetained })}\n`;
  return process.stdout.isTTY ? sanitise(line) : line;
}
