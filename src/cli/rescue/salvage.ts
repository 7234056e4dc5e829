/**
 * Lists, shows and publishes messages that a server has set aside because the pair continued without them. Each
 * is published again only once. Reads the files of this machine's server; `send` uses the active server.
 */
import type { Command } from 'commander';
import { toMqtt } from '../../core/translation/index.ts';
import {
  markDecided,
  matchesTopicFilter,
  salvageMessages,
  type SalvagedMessage,
  type SalvageSummary,
} from '../../rescue/index.ts';
import type { Profile } from '../../profile/index.ts';
import { nullIfUnavailable, printRefusal, sendToActive } from '../access/active-server.ts';
import { jsonText } from '../terminal/json-text.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import { shownAddress, bytesText, dateText, pluralText, type ServerName } from '../../base/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';
import { republishSalvaged, xaCommitLines, type SalvageRequest } from './salvage-send.ts';
import { listSalvageItems, type SalvageItem } from './salvage-items.ts';
import { serverCommand, profileOf, clientsOf, type BodyOf, type TargetOptions } from '../target-options.ts';
import { refuseCopy } from '../copied-profile.ts';

/** Number of topics or messages that are shown without `--all`. */
const SHOWN_MAX = 100;
const PAYLOAD_SHOWN_MAX = 60;
const NUMBER = 'number or ID from `lockstep salvage list`';
const EVIDENCE_TEXTS: Readonly<Record<SalvageSummary['evidence'], string>> = {
  acknowledged: 'acknowledged',
  possible: 'possibly acknowledged',
  unrecorded: 'no acknowledgement recorded',
  never: 'never acknowledged',
};

type StoreOptions = TargetOptions & Readonly<{ store?: string; json?: boolean }>;
type ShowOptions = StoreOptions & Readonly<{ topic?: string; all: boolean }>;
type SendOptions = StoreOptions &
  Readonly<{ to?: string; withFailed: boolean; withInDoubt: boolean; yes: boolean }>;

export function addSalvageCommand(program: Command): void {
  const salvage = program.command('salvage').description('manage messages that a server has set aside');
  const command = (name: string, description: string): Command =>
    serverCommand(salvage, name, description).option(
      '--store <directory>',
      'store directory; default: from the profile',
    );
  command('list', 'list what was set aside, with the number of messages')
    .option('--json', 'print JSON', false)
    .action(listItems);
  command('show', 'show the topics of messages that were set aside, or the messages themselves')
    .argument('<number>', NUMBER)
    .option('--topic <filter>', 'show the messages of these topics, one per line')
    .option('--all', `show more than ${SHOWN_MAX} lines`, false)
    .option('--json', 'print JSON', false)
    .action(async (server: ServerName, number: string, options: ShowOptions) => {
      const { root, items } = await salvageItemsOf(server, options);
      const item = itemByNumber(items, number);
      const lines = options.topic === undefined ? new TopicLines() : new MessageLines(options.topic);
      const summary = await salvageMessages(item, root, (batch) => {
        for (const message of batch) lines.add(message);
        return Promise.resolve();
      });
      if (options.json) return console.log(jsonText({ ...itemView(item), ...summary, ...lines.view() }));
      const all = lines.lines();
      const shown = options.all ? all : all.slice(0, SHOWN_MAX);
      console.log([summaryText(item, summary), ...xaCommitLines(summary.xaCommits), ...shown].join('\n'));
      if (all.length > shown.length)
        console.log(`${all.length - shown.length} more lines: add --all, or select topics with --topic`);
    });
  command('send', 'publish messages that were set aside, each only once')
    .argument('<number>', NUMBER)
    .option('--to <topic>', 'publish below this topic; default: the topic of each message')
    .option('--with-failed', 'also publish the message that a bug kept the servers from storing', false)
    .option(
      '--with-in-doubt',
      'also publish the messages of prepared XA transactions without an outcome',
      false,
    )
    .option('--yes', 'publish without asking', false)
    .action(async (server: ServerName, number: string, options: SendOptions) => {
      const { root, items } = await salvageItemsOf(server, options);
      const source = itemByNumber(items, number);
      const profile = await profileOf(server, options, 'look');
      const request: SalvageRequest = {
        read: (take) => salvageMessages(source, root, take),
        below: options.to ?? null,
        withFailed: options.withFailed,
        withInDoubt: options.withInDoubt,
        isConfirmed: options.yes,
      };
      if (!(await republishSalvaged(clientsOf(profile), request))) process.exitCode = exitCode('refused');
      else if (source.awaitsDecision)
        await recordDecision(profile, { id: source.id, decision: 'sent' }, source);
    });
  command('dismiss', 'stop reporting messages as missing, without publishing or deleting them')
    .argument('<number>', NUMBER)
    .action(async (server: ServerName, number: string, options: StoreOptions) => {
      const { items } = await salvageItemsOf(server, options);
      // An ID needs no files, because their machine may be lost.
      const item = /^\d+$/.test(number) ? itemByNumber(items, number) : items.find(({ id }) => id === number);
      if (item?.awaitsDecision === false) return console.log('These messages are not reported as missing.');
      const profile = await profileOf(server, options, 'look');
      if (await recordDecision(profile, { id: item?.id ?? number, decision: 'dismissed' }, item))
        console.log('These messages are no longer reported as missing. Nothing was deleted.');
    });
}

const itemView = ({ id, kind, path, bytes, at }: SalvageItem) => ({
  id,
  kind,
  path,
  bytes,
  at: at.getTime(),
});

async function listItems(server: ServerName, options: StoreOptions): Promise<void> {
  const { root, items } = await salvageItemsOf(server, options);
  const rows = [];
  for (const [n, item] of items.entries()) {
    let messages = 0;
    const summary = await salvageMessages(item, root, (batch) => {
      messages += batch.length;
      return Promise.resolve();
    });
    if (options.json) rows.push({ number: n + 1, ...itemView(item), messages, ...summary });
    else
      console.log(
        `${n + 1}  ${pluralText(messages, 'message')}  ${summaryText(item, summary)}; ID ${item.id}\n   ${item.path}`,
      );
  }
  if (options.json) console.log(jsonText({ items: rows }));
  else if (items.length === 0)
    console.log(
      `nothing is set aside in ${root}. The other server may have set messages aside too: run this command on its machine`,
    );
}

/** `item`: the messages, if this machine has them. Returns false after it has printed a refusal. */
async function recordDecision(
  profile: Profile,
  body: BodyOf<'POST /salvage-decision'>,
  item: SalvageItem | undefined,
): Promise<boolean> {
  const post = () => sendToActive(clientsOf(profile), (client) => client.post('/salvage-decision', body));
  if (item === undefined) {
    const result = await post();
    if (result.kind !== 'done') printRefusal(result);
    return result.kind === 'done';
  }
  // If no server is active, the item's server passes on the note later.
  if ((await nullIfUnavailable(post))?.kind !== 'done') await markDecided(item);
  return true;
}

async function salvageItemsOf(
  server: ServerName,
  options: StoreOptions,
): Promise<{ root: string; items: SalvageItem[] }> {
  const root = options.store ?? refuseCopy(await profileOf(server, options, 'look'), 'salvage').store.path;
  return { root, items: await listSalvageItems(root) };
}

function itemByNumber(items: readonly SalvageItem[], number: string): SalvageItem {
  const item = items.find(({ id }) => id === number) ?? items[Number(number) - 1];
  if (item === undefined)
    throw new CliError('LS_CLI_KEPT', cliErrors.LS_CLI_KEPT(quoteClientId(number)), exitCode('refused'));
  return item;
}

function summaryText({ kind, at }: SalvageItem, { evidence, times, unreadable }: SalvageSummary): string {
  const what = { tail: 'end of a journal', store: 'whole store', journal: 'damaged journal' };
  const when = times === null ? '' : `, from ${dateText(times.first)} to ${dateText(times.last)}`;
  const damage = unreadable === 0 ? '' : `; ${pluralText(unreadable, 'part is', 'parts are')} unreadable`;
  return `${what[kind]}, ${EVIDENCE_TEXTS[evidence]}${when}; set aside ${dateText(at.getTime())}${damage}`;
}

class TopicLines {
  readonly #topics = new Map<string, { messages: number; bytes: number }>();

  add({ content }: SalvagedMessage): void {
    const [address, { payload }] = [shownAddress(content.address), content];
    const { messages, bytes } = this.#topics.get(address) ?? { messages: 0, bytes: 0 };
    this.#topics.set(address, { messages: messages + 1, bytes: bytes + payload.length });
  }

  view(): object {
    return { topics: [...this.#topics].map(([topic, counts]) => ({ topic, ...counts })) };
  }

  lines(): string[] {
    return [...this.#topics]
      .sort(([, a], [, b]) => b.messages - a.messages)
      .map(
        ([topic, { messages, bytes }]) =>
          `${String(messages).padStart(8)} ${messages === 1 ? 'message ' : 'messages'} ${bytesText(bytes).padStart(10)}  ${quoteClientId(topic)}`,
      );
  }
}

class MessageLines {
  readonly #filter: string;
  readonly #messages: (Pick<SalvagedMessage, 'after' | 'isInDoubt'> &
    Readonly<{ qos: number; topic: string; preview: string }>)[] = [];

  constructor(filter: string) {
    this.#filter = filter;
  }

  add(message: SalvagedMessage): void {
    if (!matchesTopicFilter(message, this.#filter)) return;
    const { content, after, isInDoubt } = message;
    const { address, payload, qos } = toMqtt(content);
    this.#messages.push({
      after,
      qos,
      topic: shownAddress(address),
      preview: payloadText(payload),
      ...(isInDoubt && { isInDoubt }),
    });
  }

  view(): object {
    return { messages: this.#messages };
  }

  lines(): string[] {
    return this.#messages.map(({ after, qos, topic, preview, isInDoubt }) => {
      const when = after === null ? 'time unknown       ' : `after ${dateText(after).slice(5)}`;
      return `${when}  QoS ${qos}  ${quoteClientId(topic)}  ${preview}${isInDoubt ? '  (in doubt)' : ''}`;
    });
  }
}

/** Returns the start of a payload if it is text. Characters that would affect the terminal are escaped. */
function payloadText(payload: Uint8Array): string {
  const start = payload.subarray(0, PAYLOAD_SHOWN_MAX);
  const more = payload.length > start.length ? `… (${pluralText(payload.length, 'byte')})` : '';
  const text = Buffer.from(start).toString('utf8');
  // The last character may be cut.
  const isValidUtf8 = !text.slice(0, -1).includes('\ufffd');
  return isValidUtf8
    ? `${quoteClientId(text)}${more}`
    : `${pluralText(payload.length, 'byte')} of binary data`;
}
