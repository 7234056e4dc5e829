/**
 * The active server's part of duplicate detection: it reports duplicates, and accepts an ID again after an operator has
 * deleted or purged its queue. No operation forgets IDs. So a note marks that moment, and older IDs get a suffix.
 */
import { pluralText, ThrottledWarnings, visibleText } from '../../base/index.ts';
import { queueAddress, type Broker, type Sender, type Submission } from '../../core/broker/index.ts';
import type { ConnectionContext } from '../connections/index.ts';
import { noteWrittenAt, type ReplicatedMetadata } from '../metadata/index.ts';

const noteOf = (address: string): string => `emptied/${address}`;
const quoted = (text: string): string => `"${visibleText(text.slice(0, 100))}"`;

/** Call this just before proposing to delete or purge the queue. */
export function forgetDuplicateIds(
  { broker, metadata }: Readonly<{ broker: Broker; metadata: Pick<ReplicatedMetadata, 'write'> }>,
  queue: string,
): void {
  const address = queueAddress(queue);
  if (broker.duplicateIds.hasExplicit(address)) metadata.write(noteOf(address), 'yes', null, () => undefined);
}

/** Returns the submission with the ID under which it must be proposed. */
export function withCurrentId(broker: Broker, submission: Submission): Submission {
  const { content, duplicateId } = submission;
  if (duplicateId?.kind !== 'explicit') return submission;
  const emptied = noteWrittenAt(broker, noteOf(content.address));
  if (emptied === null) return submission;
  const text = `${duplicateId.text}\u0000${emptied.seq}`;
  const known = broker.duplicateIds.explicitAt(content.address, duplicateId.text);
  const isOld = known !== null && (known.seq - emptied.seq || known.index - emptied.index) < 0;
  return isOld || broker.duplicateIds.explicitAt(content.address, text) !== null
    ? { content, duplicateId: { kind: 'explicit', text } }
    : submission;
}

export class DuplicateReporter {
  readonly #traffic: ConnectionContext['traffic'];
  readonly #warnings: ThrottledWarnings;

  constructor({ clock, log, traffic }: ConnectionContext) {
    this.#traffic = traffic;
    this.#warnings = new ThrottledWarnings(clock, log);
  }

  /** `count`: how many of these sends were duplicates. */
  report({ container }: Sender, sends: readonly Submission[], count: number): void {
    this.#traffic.duplicates += count;
    const [first] = sends;
    const id = first?.duplicateId;
    const what =
      id && sends.length === 1
        ? `a duplicate to ${quoted(first.content.address)}, with the ${id.kind === 'explicit' ? '_AMQ_DUPL_ID' : 'message-id'} ${quoted(id.text)}`
        : `${pluralText(count, 'duplicate')} in a transaction or a batch`;
    this.#warnings.warn(
      'LS_AMQP_DUPLICATE',
      `The client ${quoted(container)} sent ${what}. Duplicates are accepted and not stored again. A new message needs a new ID`,
    );
  }
}
