/** The members of a group that have the same selector or none, or one browser. They share a cursor, and take turns. */
import type { Selector } from '../../selector/index.ts';
import type { Consumer } from './consumer-capacity.ts';
import type { CursorReader, SearchBudget } from './cursor.ts';
import type { GroupMember } from './unacked-deliveries.ts';

export class Selection implements CursorReader {
  readonly selector: Selector | null;
  readonly isBrowser: boolean;
  /** Members that may have capacity. The next in turn comes first. */
  readonly candidates = new Set<GroupMember>();
  readonly budget: SearchBudget;
  isPrioritized = true;
  /** How the last search has ended. `exhausted`: the queue had nothing more for the candidates. See `CursorReader`. */
  search: 'open' | 'paused' | 'exhausted' = 'open';
  members = 0;

  constructor(
    { selector, isBrowser = false }: Pick<Consumer, 'selector' | 'isBrowser'>,
    budget: SearchBudget,
  ) {
    this.budget = budget;
    this.selector = selector ?? null;
    this.isBrowser = isBrowser;
  }

  hasCandidate(member: object): boolean {
    const candidates: ReadonlySet<object> = this.candidates;
    return candidates.has(member);
  }
}
