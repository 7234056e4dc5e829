/** `lockstep pub`: publishes messages, and ends when the pair has acknowledged all of them. */
import { isUtf8 } from 'node:buffer';
import { fstatSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { Option, type Command } from 'commander';
import { pluralText } from '../../base/index.ts';
import type { FailoverClient, OutgoingMessage } from '../../client/index.ts';
import { encodeMessageProperties, REASON } from '../../core/mqtt/index.ts';
import { printRefusal, sendToActive } from '../access/active-server.ts';
import { addRemoteFlags } from '../access/remote-flags.ts';
import { serversOf } from '../access/servers.ts';
import { lockstepCodeOf } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { parseDuration } from '../terminal/duration.ts';
import { platform } from '../../io/platform/index.ts';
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
import { addPropertyOptions, propertiesOf, type PropertyFlags } from './property-options.ts';
import { linesOf, MESSAGE_BYTES_MAX } from './split-lines.ts';

type PubFlags = ClientFlags &
  PropertyFlags &
  Readonly<{
    operator: boolean;
    topic?: string;
    message?: string;
    file?: string;
    retain: boolean;
    count?: number;
    every?: number;
  }>;

/** Reading pauses while this many messages are unacknowledged. */
const UNACKNOWLEDGED_MAX = 1_000;
/** A longer timer of Node would fire immediately. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export function addPubCommand(program: Command): void {
  const command = clientCommand(program, 'pub', 'publish MQTT messages, also through a failover')
    .argument('[topic]', "for example plant/7/state or '$queue/orders'")
    .argument('[message]', 'default: each line of standard input is a message')
    .option('-t, --topic <topic>', 'same as the topic argument')
    .option('-m, --message <text>', 'same as the message argument')
    .option('-f, --file <file>', 'send the contents of this file as the message')
    .option('-r, --retain', 'keep the message for later subscribers; an empty message removes it', false)
    .option(
      '--count <number>',
      'send the message this often; {n} in it becomes 1, 2, 3 and so on',
      parseCount,
    )
    .option(
      '--every <time>',
      'pause between messages, for example 1s; repeats until Ctrl-C or --count',
      parseDuration,
    )
    .option('-i, --client-id <id>', 'client ID; default: a random one', mqttText)
    .addOption(
      new Option(
        '--operator',
        'send one message through the admin API, which needs no MQTT login; --servers and --user then name admin ports and an operator',
      )
        .default(false)
        .conflicts(['certFile', 'keyFile', 'clientId', 'count', 'every']),
    );
  addRemoteFlags(command);
  addPropertyOptions(command)
    .allowExcessArguments()
    .showHelpAfterError('(put -m before a message that starts with a dash)')
    .action(async (_topic, _message, flags: PubFlags, { args }: Command) => {
      const operands = [...args];
      const topic = await asUsageError('the topic', () => checkedTopic(flags.topic ?? operands.shift()));
      const payloads = await payloadsFor(flags, flags.message ?? operands.shift());
      if (operands.length > 0)
        throw usageError(
          `"${operands.join(' ')}"`,
          'there is already a topic and a message. Put a message with spaces in quotes',
        );
      if (flags.operator) return publishAsOperator(topic, payloads, flags);
      if ((flags.tokenFile ?? flags.fingerprint) !== undefined)
        throw usageError('--token-file or --fingerprint', 'it needs --operator');
      const client = await startClient('pub', flags, { receiveMax: 1 });
      try {
        const properties = encodeMessageProperties(propertiesOf(flags));
        const template = {
          topic,
          qos: flags.qos,
          isRetained: flags.retain,
          properties,
          expirySeconds: flags.expiry,
        };
        const isEndless =
          flags.every !== undefined && flags.count === undefined && !(Symbol.asyncIterator in payloads);
        await publishAll(client, payloads, template, { pauseMs: flags.every ?? 0, isEndless });
      } catch (error) {
        const isLoginMissing =
          client.hadSession === null && (flags.user ?? flags.servers ?? flags.certFile) === undefined;
        if (isLoginMissing && error instanceof Error && lockstepCodeOf(error) === 'LS_CLI_MQTT_REFUSED')
          error.message += '. To publish without an MQTT login, add --operator';
        throw error;
      } finally {
        await client.close(client.hadSession !== true);
        // Standard input may still be open.
        process.stdin.destroy();
      }
    });
}

function checkedTopic(topic: string | undefined): string {
  if (topic === undefined || topic === '')
    throw new Error('it is missing. For example: lockstep pub try/it hello');
  if (/[+#]/.test(topic)) throw new Error('only subscribers can use the wildcards + and #');
  return mqttText(topic);
}

type Payloads = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

async function payloadsFor(
  { file, count, every, operator, text: isText }: PubFlags,
  text: string | undefined,
): Promise<Payloads> {
  if (file !== undefined && text !== undefined) throw usageError('--file', 'there is already a message');
  const times = count ?? (every === undefined ? 1 : Infinity);
  if (file !== undefined) {
    const contents = await asUsageError('--file', () => readFile(file));
    if (contents.length > MESSAGE_BYTES_MAX) throw usageError('--file', 'MQTT allows less than 256 MiB');
    if (isText && !isUtf8(contents))
      throw usageError(
        '--file',
        'it is not UTF-8, which --text needs. Save it as UTF-8, or leave out --text',
      );
    return repeated(times, () => contents);
  }
  if (text !== undefined) {
    const isNumbered = count !== undefined || every !== undefined;
    return repeated(times, (n) => Buffer.from(isNumbered ? text.replaceAll('{n}', String(n)) : text));
  }
  if (operator) throw usageError('--operator', 'it needs a message or --file');
  if (count !== undefined) throw usageError('--count', 'it needs a message');
  // The shells of Windows refuse that themselves, and its `fstat` fails for some kinds of input.
  if (platform.syntax === 'posix' && fstatSync(0).isDirectory())
    throw usageError('standard input', 'it is a directory');
  if (process.stdin.isTTY) console.error('Each line that you type is a message. Press Ctrl-D to finish.');
  return linesOf(process.stdin);
}

function* repeated(times: number, payload: (n: number) => Uint8Array): Generator<Uint8Array> {
  for (let n = 1; n <= times; n += 1) yield payload(n);
}

/** `payloads`: has exactly one. */
async function publishAsOperator(topic: string, payloads: Payloads, flags: PubFlags): Promise<void> {
  const {
    qos,
    retain: isRetained,
    expiry: expirySeconds,
    contentType,
    responseTopic,
    correlation,
    property: user,
  } = flags;
  const correlationData = correlation === undefined ? undefined : Buffer.from(correlation).toString('base64');
  const properties = { isText: flags.text, contentType, responseTopic, correlationData, user };
  const servers = await serversOf(flags.on, flags);
  for await (const bytes of payloads) {
    const body = {
      topic,
      payload: Buffer.from(bytes).toString('base64'),
      qos,
      isRetained,
      expirySeconds,
      properties,
    };
    const report = await sendToActive(servers, (client) => client.post('/publish', body));
    if (report.kind !== 'done') printRefusal(report);
    else if (!report.isMatched && !isRetained) console.error('No subscriber or queue got the message.');
  }
}

/** Prints how many messages were acknowledged, unless there was only one. */
async function publishAll(
  client: FailoverClient,
  payloads: Payloads,
  template: Omit<OutgoingMessage, 'payload'>,
  { pauseMs, isEndless }: Readonly<{ pauseMs: number; isEndless: boolean }>,
): Promise<void> {
  const count = { sent: 0, acknowledged: 0, unmatched: 0, last: 0 };
  const unacknowledged = new Set<number>();
  const pendingAcks: Promise<void>[] = [];
  const stop = new AbortController();
  const send = async (): Promise<void> => {
    for await (const payload of payloads) {
      for (let left = count.sent > 0 ? pauseMs : 0; left > 0; left -= TIMER_MS_MAX)
        await sleep(Math.min(left, TIMER_MS_MAX), null, { signal: stop.signal });
      if (stop.signal.aborted) return;
      const number = (count.sent += 1);
      unacknowledged.add(number);
      pendingAcks.push(
        client.publish({ ...template, payload }).then((reason) => {
          count.acknowledged += 1;
          unacknowledged.delete(number);
          count.last = Math.max(count.last, number);
          if (reason === REASON.noMatchingSubscribers) count.unmatched += 1;
        }),
      );
      if (pendingAcks.length >= UNACKNOWLEDGED_MAX) await pendingAcks.shift();
    }
  };
  const interrupted = waitForInterrupt();
  try {
    const isComplete = await Promise.race([
      send().then(
        () => true,
        async (error: unknown) => {
          // The count must include the messages before a bad line.
          await Promise.all(pendingAcks);
          throw error;
        },
      ),
      client.failed,
      interrupted.then(() => isEndless),
    ]);
    if (!isComplete) console.error('Stopped before all messages were sent.');
    stop.abort();
    // After Ctrl-C, messages in flight still get a moment.
    await Promise.race([Promise.all(pendingAcks), client.failed, interrupted.then(() => sleep(500))]);
    if (!isComplete || count.acknowledged < count.sent) process.exitCode = exitCode('interrupted');
  } finally {
    stop.abort();
    const verb = template.qos === 0 ? 'sent' : 'acknowledged';
    if (count.sent !== 1 || process.exitCode !== undefined)
      console.error(
        `${count.acknowledged} of ${pluralText(count.sent, 'message was', 'messages were')} ${verb}.`,
      );
    const gaps = [...unacknowledged].filter((number) => number < count.last);
    if (gaps.length > 0)
      console.error(`These were messages 1 to ${count.last}, except for ${gaps.join(', ')}.`);
    if (count.unmatched > 0 && !template.isRetained)
      console.error(
        `No subscriber or queue got ${count.sent === 1 ? 'the message' : `${count.unmatched} of them`}.`,
      );
  }
}
