/** The destinations of one STOMP client, in the spellings of ActiveMQ and RabbitMQ. `/temp-queue/X` is private to it. */
import {
  splitAddress,
  writtenAddress,
  type DestinationKind,
  type WrittenAddress,
} from '../../../core/translation/index.ts';
import type { CommandFlow } from '../jms/command-handler.ts';
import { invalidAddress, Refusal, unsupported } from '../jms/errors.ts';
import type { JmsClient } from '../jms/jms-client.ts';
import { Temporaries } from '../jms/temporaries.ts';

const PREFIXES = {
  queue: '/queue/',
  topic: '/topic/',
  temporaryQueue: '/remote-temp-queue/',
  temporaryTopic: '/remote-temp-topic/',
} as const;
const FURTHER: readonly (readonly [string, DestinationKind])[] = [
  [PREFIXES.temporaryQueue, 'temporaryQueue'],
  [PREFIXES.temporaryTopic, 'temporaryTopic'],
  ['/amq/queue/', 'queue'],
];
const ROUTING = new Map<string, DestinationKind>([
  ['ANYCAST', 'queue'],
  ['MULTICAST', 'topic'],
]);
const PRIVATE = /^\/temp-(queue|topic)\/.{1,200}$/;

const NO_EXCHANGES = unsupported('exchanges', 'Use /topic/NAME, and a queue with `from` for each binding');

/** Returns false for a `reply-to` that has a meaning only for the programs, such as `/reply/7`. */
export const isDestination = (text: string): boolean =>
  text !== '' &&
  (!text.startsWith('/') || /^\/(?:(?:remote-)?temp-|amq\/(?=queue))?(?:queue|topic)\//.test(text));

export class Addresses {
  readonly temporaries: Temporaries;
  readonly #client: JmsClient;
  readonly #flow: CommandFlow;
  /** The client's own names by the IDs of its temporary destinations. */
  readonly #privateNames = new Map<string, string>();

  constructor(client: JmsClient, flow: CommandFlow) {
    this.temporaries = new Temporaries(client);
    this.#client = client;
    this.#flow = flow;
  }

  /** Creates a private destination at its first use. Nothing more is read until `done` was called. `routing`: Artemis's kind. */
  read(text: string, routing: string | undefined, done: (result: WrittenAddress | Refusal) => void): void {
    const { naming } = this.#client.addressing;
    const own = PRIVATE.exec(text)?.[1];
    if (own === undefined) return done(this.#parse(text, routing));
    const resume = this.#flow.pause();
    this.temporaries.open(
      text,
      { kind: own === 'queue' ? 'temporaryQueue' : 'temporaryTopic', previous: null },
      (result) => {
        const address = result instanceof Refusal ? result : writtenAddress(result.address, naming);
        if (!(address instanceof Refusal)) this.#privateNames.set(address.name, text);
        done(address);
        resume();
      },
    );
  }

  readonly write = ({ kind, name }: WrittenAddress): string =>
    this.#privateNames.get(name) ?? PREFIXES[kind] + name;

  #parse(text: string, routing = ''): WrittenAddress | Refusal {
    if (text.startsWith('/exchange/')) return NO_EXCHANGES;
    if (/^\/temp-(?:queue|topic)\//.test(text))
      return invalidAddress('the name of a temporary destination must have 1 to 200 characters');
    for (const [prefix, kind] of FURTHER)
      if (text.startsWith(prefix)) return { kind, name: text.slice(prefix.length) };
    const address = splitAddress(text);
    if (address.name !== text) return address;
    if (text.startsWith('/'))
      return invalidAddress('the destination has an unknown prefix. Write /queue/NAME or /topic/NAME');
    const [{ addressing }, kind] = [this.#client, ROUTING.get(routing.trim().toUpperCase())];
    addressing.hasPlainAddress ||= kind === undefined;
    return { kind: kind ?? addressing.naming.plainAddress, name: text };
  }
}
