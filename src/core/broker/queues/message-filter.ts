/** Decides which of the messages that match its topic filter a subscription gets: by its selector, and no-local. */
import { assert } from '../../../base/index.ts';
import { parseSelector, type Selector, type SelectorUse } from '../../selector/index.ts';
import type { Message } from '../operations/message.ts';
import { isSelected } from '../operations/selector-fields.ts';

/** `text`: one that `parseSelector` accepts. Returns null if it selects every message. */
export function selectorFrom(text: string | null, use?: SelectorUse): Selector | null {
  if (text === null || text.trim() === '') return null;
  const selector = parseSelector(text, use);
  assert(!('why' in selector), 'a selector that was not checked');
  return selector;
}

export class MessageFilter {
  readonly selector: Selector | null;
  readonly #noLocalFor: string | null;

  /** Returns null if the subscription gets all messages. `noLocalFor`: the container whose messages it does not get. */
  static of(selector: string | null, use: SelectorUse, noLocalFor: string | null): MessageFilter | null {
    return selector === null && noLocalFor === null
      ? null
      : new MessageFilter(selectorFrom(selector, use), noLocalFor);
  }

  private constructor(selector: Selector | null, noLocalFor: string | null) {
    this.selector = selector;
    this.#noLocalFor = noLocalFor;
  }

  get isNoLocal(): boolean {
    return this.#noLocalFor !== null;
  }

  /** `container`: that of the sender; null for an MQTT client. */
  accepts(message: Message, container: string | null): boolean {
    if (container !== null && container === this.#noLocalFor) return false;
    return this.selector === null || isSelected(this.selector, message);
  }
}
