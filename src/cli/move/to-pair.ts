/** Moves the queues, dead letters, scheduled messages and chosen subscriptions of ActiveMQ to the pair. */
import { countWithNoun, deadLetterQueueOf, isDeadLetterQueue, mqttTopicOf } from '../../base/index.ts';
import { quoteClientId, stripUnprintable } from '../terminal/quote-client-id.ts';
import { matchesAny, type MoveRun } from './move-run.ts';

const QUEUE_LIST = 'the list of queues';
const COUNTS = "the comparison with ActiveMQ's own counts";
const SCHEDULER = 'the scheduler';
/** The names that ActiveMQ's strategies use unless they are given others. */
const DEAD_LETTERS = ['ActiveMQ.DLQ', 'ActiveMQ.DLQ.Queue.>', 'ActiveMQ.DLQ.Topic.>'];
const NAMED_TOPICS_MAX = 20;

const sourceOf = (queue: string): string => `the queue ${quoteClientId(queue)}`;
const subscriptionText = (clientId: string, name: string): string =>
  `the subscription ${quoteClientId(name)} of ${quoteClientId(clientId)}`;
const hasWildcard = (queue: string): boolean => /(?:^|\.)[*>](?:\.|$)/.test(queue);

/** The chosen queues that ActiveMQ has, and its number of messages for these and for the subscriptions. */
type Counts = Readonly<{ queues: readonly string[]; sizes: ReadonlyMap<string, number> }>;

export class MoveToPair {
  readonly #run: MoveRun;
  /** The queues in the pair whose messages wait in the mover's queue. */
  readonly #unfinished = new Set<string>();
  /** False once ActiveMQ has not shown its counts. */
  #isChecked = true;

  constructor(run: MoveRun) {
    this.#run = run;
  }

  /**
   * Queues and subscriptions come first, because a scheduled message goes to those that exist when it is due. Returns false
   * if ActiveMQ's own counts were not available.
   */
  async move(): Promise<boolean> {
    const { mover, pair, terms, left, file } = this.#run;
    const existing = new Set((await pair.all()).map(({ name }) => name));
    const atStart = await this.#counts();
    if (atStart !== null) this.#run.sizes = atStart.sizes;
    const queues = await this.#queues(atStart);
    for (const queue of queues.filter(
      (one) => !this.#hasDeadLetters(one) && !isDeadLetterQueue(one) && !existing.has(one),
    )) {
      const why = await mover.run(['create', queue]);
      if (why !== null)
        console.error(`warning: ${sourceOf(queue)} was not created in ${stripUnprintable(why)}`);
    }
    await this.#moveStored(queues);
    if (file.queues?.includes('>') ?? true) {
      await this.#moveScheduled();
      await this.#nameRetained();
    }
    // Meanwhile, scheduled messages may have become due, and others may have expired.
    if (!terms.isDryRun) {
      await this.#moveStored(await this.#queues(await this.#counts()));
      const atEnd = await this.#counts();
      if (atEnd !== null) this.#run.compareSizes(atEnd.sizes);
    }
    const isComplete = [...left].every(([source, { length }]) => length === 0 || source === SCHEDULER);
    await this.#run.finish(isComplete);
    await (terms.isDryRun ? this.#run.compareSpace() : this.#run.compareCounts(this.#unfinished));
    if (terms.isDryRun)
      await pair.deleteUnused(
        (name) => !existing.has(name) && (queues.includes(name) || this.#run.own.isForBacklog(name)),
      );
    return this.#isChecked;
  }

  async #moveScheduled(): Promise<void> {
    const { reasons } = await this.#run.transfer(SCHEDULER, ['scheduled']);
    if (reasons.some((one) => one.includes('ActiveMQ.Scheduler.Management')))
      this.#run.left.set(SCHEDULER, [
        ...reasons,
        'If no message is scheduled, list your queues under queues in the file, which leaves the scheduler out',
      ]);
  }

  /** They are not moved, because the pair's subscriptions would get each of them as a new message. */
  async #nameRetained(): Promise<void> {
    const rows = await this.#run.mover.list('retained');
    if (typeof rows === 'string')
      return console.error(
        `warning: if ActiveMQ has retained MQTT messages, they stay there. They can't be listed: ${stripUnprintable(rows)}`,
      );
    if (rows.length === 0) return;
    const topics = rows
      .slice(0, NAMED_TOPICS_MAX)
      .map(([name = '']) => quoteClientId(mqttTopicOf(name, 'activemq') ?? name));
    console.error(
      `warning: ActiveMQ keeps ${countWithNoun(rows.length, 'retained MQTT message')}, which the mover does not move. Publish to these topics of the pair again: ${topics.join(', ')}${rows.length > topics.length ? ' and others' : ''}`,
    );
  }

  async #counts(): Promise<Counts | null> {
    const { mover, left, terms } = this.#run;
    if (!this.#isChecked) return null;
    const rows = await mover.list('counts');
    if (typeof rows === 'string') {
      this.#isChecked = false;
      if (!terms.mayBeUnchecked)
        left.set(COUNTS, [
          rows,
          "Without them, the mover can't find the queues of virtual topics that have a wildcard in their name. If JMX is off, list any such queues under wildcardQueues, and add --unchecked",
        ]);
      return null;
    }
    const [queues, sizes] = [new Array<string>(), new Map<string, number>()];
    for (const [size, name = '', clientId = ''] of rows) {
      if (clientId !== '') sizes.set(subscriptionText(clientId, name), Number(size));
      else if (name === '') sizes.set(SCHEDULER, 0);
      else if (this.#run.isChosen(name)) {
        queues.push(name);
        sizes.set(sourceOf(name), Number(size));
      }
    }
    return { queues, sizes };
  }

  #hasDeadLetters(queue: string): boolean {
    return [...DEAD_LETTERS, ...this.#run.file.deadLetters].some((entry) => {
      if (typeof entry === 'string') return matchesAny([entry], queue);
      const { of, prefix, suffix } = entry;
      const origin = queue.slice(prefix.length, queue.length - suffix.length);
      return origin !== '' && queue === prefix + origin + suffix && matchesAny([of], origin);
    });
  }

  /** Without counts, it tries the advisories, and then browses each pattern, which needs only the permission for that. */
  async #listQueues(): Promise<string[]> {
    const { mover, file, left } = this.#run;
    const announced = await mover.list('queues');
    if (typeof announced !== 'string') return announced.flat();
    const [names, reasons] = [new Array<string>(), new Array<string>()];
    for (const pattern of file.queues ?? ['>']) {
      const found = hasWildcard(pattern) ? await mover.list('filledQueues', pattern) : [[pattern]];
      if (typeof found === 'string') reasons.push(found);
      else names.push(...found.flat());
    }
    const advice =
      'Or list the names or patterns that the user may read under queues in the file, such as shop.>';
    left.set(QUEUE_LIST, reasons.length === 0 ? [] : [announced, ...reasons, advice]);
    return names;
  }

  /** Those with a wildcard come late, because they would deliver the messages of others. All may add to the dead letters. */
  async #queues(counts: Counts | null): Promise<string[]> {
    const names = [...(counts?.queues ?? (await this.#listQueues())), ...this.#run.file.wildcardQueues];
    const rank = (queue: string): number => (this.#hasDeadLetters(queue) ? 2 : Number(hasWildcard(queue)));
    return [...new Set(names)].filter((one) => this.#run.isChosen(one)).sort((a, b) => rank(a) - rank(b));
  }

  async #moveStored(queues: readonly string[]): Promise<void> {
    await this.#moveSubscriptions();
    for (const queue of queues) {
      const source = sourceOf(queue);
      if (this.#run.left.get(source)?.length) continue;
      if (!this.#hasDeadLetters(queue)) await this.#run.transfer(source, ['queue', queue]);
      else if (await this.#keepsItsName(queue))
        await this.#moveThrough(source, ['deadLetters', queue], queue);
      else await this.#run.transfer(source, ['deadLetters', queue]);
    }
  }

  /** Returns true if the pair's settings name this dead-letter queue too. It then exists there. */
  async #keepsItsName(queue: string): Promise<boolean> {
    const { pair, mover } = this.#run;
    const rows = await pair.all();
    if (rows.every(({ deadLetterQueue }) => deadLetterQueue === undefined)) return false;
    const isNew = rows.every(({ name }) => name !== queue);
    if (isNew) await (isDeadLetterQueue(queue) ? mover.run(['create', queue]) : pair.create(queue));
    if ((await pair.all()).some((row) => row.name === queue && row.deadLetterQueue === queue)) return true;
    if (isNew) await pair.deleteUnused((name) => name === queue);
    return false;
  }

  async #moveSubscriptions(): Promise<void> {
    const { mover, file, left } = this.#run;
    const named = file.subscriptions ?? [];
    if (left.get('the durable subscriptions') !== undefined) return;
    const listed = await mover.list('subscriptions');
    if (typeof listed === 'string')
      return void left.set('the durable subscriptions', [
        `ActiveMQ does not list them (${listed}). Let their programs read the backlogs`,
      ]);
    for (const { clientId, name } of named)
      if (!listed.some(([id, one]) => id === clientId && one === name))
        left.set(subscriptionText(clientId, name), ['ActiveMQ has no such subscription. Correct the file']);
    for (const words of listed) {
      const [clientId = '', name = ''] = words;
      const [source, chosen] = [
        subscriptionText(clientId, name),
        named.find((one) => one.clientId === clientId && one.name === name),
      ];
      if (left.get(source)?.length) continue;
      if (chosen !== undefined) await this.#moveBacklog(source, words, chosen.user ?? null);
      else if (!left.has(source)) await this.#countBacklog(source, words);
    }
  }

  async #moveBacklog(source: string, words: readonly string[], user: string | null): Promise<void> {
    const { pair, terms, left } = this.#run;
    const [clientId = '', name = '', topic = '', selector, noLocal] = words;
    const wanted = { clientId, name, user, topic, selector: selector || null, isNoLocal: noLocal === 'true' };
    const created = await pair.subscribe({ ...wanted, dryRun: terms.isDryRun });
    if (created.kind !== 'done') return void left.set(source, [created.why]);
    const queue = created.queue ?? `subscription#${clientId}#${name}`;
    await this.#moveThrough(source, ['subscription', ...words], queue);
  }

  /** A client can neither send to one subscription nor name the origin of a dead letter. So these pass through a queue of the mover. */
  async #moveThrough(source: string, command: readonly string[], queue: string): Promise<void> {
    const { pair, own, terms, left } = this.#run;
    const through = own.forBacklog(queue);
    if (!terms.isDryRun) await this.#run.watch(queue);
    const { reasons } = await this.#run.transfer(source, [...command, through], queue);
    if (terms.isDryRun) return;
    const why =
      (await pair.moveAll(through, queue, command[0] === 'deadLetters')) ??
      (await pair.moveAll(deadLetterQueueOf(through), deadLetterQueueOf(queue)));
    if (why === null) return;
    this.#unfinished.add(queue);
    left.set(source, [...reasons, `the rest waits in the pair's queue ${through}: ${why}`]);
  }

  async #countBacklog(source: string, words: readonly string[]): Promise<void> {
    const [clientId, name] = words;
    let count = 0;
    const why = await this.#run.mover.run(['countSubscription', ...words, this.#run.terms.receipts], {
      started: () => (count = 0),
      moved: ([, messages]) => (count += Number(messages)),
      left: () => (count += 1),
    });
    const advice = `To move it, add to subscriptions in the file: ${JSON.stringify({ clientId, name, user: 'its user' })}`;
    const isEmpty = why === null && count === 0;
    if (isEmpty)
      console.log(`${source} is empty, and is not created in the pair. ${stripUnprintable(advice)}`);
    const found =
      why === null ? `it has ${countWithNoun(count, 'message')}` : `its backlog is not known: ${why}`;
    this.#run.left.set(source, isEmpty ? [] : [`${found}. ${advice}`]);
  }
}
