/** Writes the messages that a search finds as JSON Lines, one piece of text at a time. */
import { turnsOf } from '../../../base/index.ts';
import { exportLine } from '../../../core/translation/index.ts';
import type { ConnectionContext } from '../../connections/index.ts';
import { leaving } from './batch.ts';
import type { MessageSearch } from './message-search.ts';

const PIECE_LENGTH = 512 * 1024;
/** The cost of a line, apart from its length. */
const LINE_STEPS = 16;

export class MessageExport {
  readonly search: MessageSearch;
  readonly #context: ConnectionContext;
  /** The rest of a long line. */
  #parts: Iterator<string, void> | null = null;
  #piece = '';

  constructor(context: ConnectionContext, search: MessageSearch) {
    this.#context = context;
    this.search = search;
  }

  get isDone(): boolean {
    return this.search.isDone && this.#parts === null;
  }

  /** Returns the next piece, which may be empty, or end within a line. */
  async read(): Promise<string> {
    const [turns, clock] = [turnsOf(this.#context.clock), this.#context.pairClock];
    if (this.#fill())
      await this.search.scan(({ number, message }) => {
        const { content, letter, origin } = leaving(this.#context.broker, this.search.name, message.content);
        this.#parts = exportLine(content, {
          number,
          letter,
          clock,
          origin: message.hasTrustedOrigin ? origin : null,
        });
        turns.count(LINE_STEPS);
        return this.#fill();
      });
    const piece = this.#piece;
    this.#piece = '';
    return piece;
  }

  /** Returns true if the line has ended, and the piece has space for another. */
  #fill(): boolean {
    while (this.#parts !== null && this.#piece.length < PIECE_LENGTH) {
      const part = this.#parts.next();
      if (part.done === true) this.#parts = null;
      else this.#piece += part.value;
    }
    return this.#parts === null;
  }
}
