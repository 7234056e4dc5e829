/** Lists for an operator what the pair would forget without the entries from the failed one on. Source: PROTOCOL.md §2 Cut. */
import { countText } from '../../base/index.ts';
import { decodeOps, quotedName, summariesOf, type Op, type OpSummary } from '../../core/broker/index.ts';
import { seq, type Seq } from '../../core/pair/index.ts';
import { noteNameOf, OPERATORS_NOTE, type ReplicatedMetadata } from '../metadata/index.ts';
import { entriesAfter, type Replica } from '../replication/index.ts';

type Kind = OpSummary['kind'] | 'note' | 'unreadable';

const HEADINGS: Readonly<Record<Kind, string>> = {
  message: 'Messages that are set aside, for lockstep salvage:',
  acknowledgement: 'Acknowledgements and rejections that are undone, so these messages are delivered again:',
  right: 'Changes of rights that are undone. Repeat them at once:',
  command: 'Changes of queues that are undone:',
  session: 'Changes of sessions and subscriptions that are undone:',
  note: "Changes of the pair's own records that are undone:",
  unreadable: "Entries that can't be read, and are undone too:",
};

/** These are listed whole and in order, because an operator may have to repeat them. */
const LISTED_WHOLE: readonly Kind[] = ['right', 'command'];
const SUBJECTS_MAX = 50;

/** The replica's state must be that before `from`. */
export async function undoneBy(
  replica: Replica,
  metadata: Pick<ReplicatedMetadata, 'read'>,
  from: Seq,
): Promise<string[]> {
  const list = new UndoneList();
  let operators = metadata.read(OPERATORS_NOTE) ?? '{}';
  const add = (op: Op): void => {
    const note = op.type === 'publish' ? noteNameOf(op.address) : null;
    if (op.type !== 'publish' || note === null)
      for (const { kind, subject, count } of summariesOf(op, replica.broker)) list.add(kind, subject, count);
    else if (note !== OPERATORS_NOTE) list.add('note', quotedName(note));
    else {
      const next = Buffer.from(op.payload).toString();
      for (const change of operatorChanges(operators, next)) list.add('right', change);
      operators = next;
    }
  };
  let last = from - 1;
  for await (const entries of entriesAfter(replica, seq(last)))
    for (const entry of entries) {
      last = entry.seq;
      try {
        if (entry.kind === 'batch') for (const op of decodeOps(entry.body)) add(op);
      } catch {
        // The bug may be in the decoder.
        list.add('unreadable', `entry ${entry.seq}`);
      }
    }
  if (last < replica.lastSeq) list.add('unreadable', `from entry ${last + 1} on`, replica.lastSeq - last);
  return list.lines();
}

function operatorChanges(before: string, after: string): string[] {
  const entriesOf = (text: string) => new Map(Object.entries(JSON.parse(text) as object));
  const [old, next] = [entriesOf(before), entriesOf(after)];
  return [...new Set([...old.keys(), ...next.keys()])]
    .filter((name) => JSON.stringify(old.get(name)) !== JSON.stringify(next.get(name)))
    .map(
      (name) =>
        `${next.has(name) ? (old.has(name) ? 'change' : 'add') : 'remove'} operator ${quotedName(name)}`,
    );
}

class UndoneList {
  readonly #whole = new Map<string, string[]>();
  readonly #counts = new Map<string, Map<string, number>>();

  add(kind: Kind, subject: string, count = 1): void {
    if (LISTED_WHOLE.includes(kind)) {
      const subjects = this.#whole.get(kind) ?? [];
      subjects.push(subject);
      return void this.#whole.set(kind, subjects);
    }
    const counts = this.#counts.get(kind) ?? new Map<string, number>();
    const row = counts.size < SUBJECTS_MAX || counts.has(subject) ? subject : 'others';
    this.#counts.set(kind, counts.set(row, (counts.get(row) ?? 0) + count));
  }

  lines(): string[] {
    return Object.entries(HEADINGS).flatMap(([kind, heading]) => {
      const rows =
        this.#whole.get(kind) ??
        [...(this.#counts.get(kind) ?? [])].map(
          ([subject, count]) => `${countText(count).padStart(7)}  ${subject}`,
        );
      return rows.length === 0 ? [] : [heading, ...rows.map((row) => `  ${row}`)];
    });
  }
}
