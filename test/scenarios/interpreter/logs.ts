/**
 * The logs of both servers, short enough to be read side by side. It contains a server's own
 * changes of state, its warnings and errors, and when it considers its peer DEAD. Debug lines are omitted,
 * and so are lines about the other server's changes.
 */
import { SERVERS, type LogLine, type ServerName } from '../../../src/base/index.ts';

const NAME_WIDTH = 11;
/** For example `primary    ACTIVE (from ACTIVE_SYNC): the record names both`. */
export const line = (who: string, what: string): string => `${who.padEnd(NAME_WIDTH)}${what}`;

/** The speed of a synchronisation says nothing about the protocol. The following change of state does. */
const PROGRESS = /has ended: [\d.]+ \w*B in [\d.]+ s$|\d %, [\d.]+ \w*B\/s/;
/** Removes the storeId from a line, because people identify stores by their directory. */
const STORE_ID = / \([0-9a-f]{32}\)/;

export class Logs {
  readonly #lines: Record<ServerName, string[]> = { primary: [], secondary: [] };
  /** All lines since the start, as `server: code or text`. */
  readonly #all: string[] = [];

  /** The simulated machines start each line with their name. */
  record(said: LogLine): void {
    if (said.level === 'debug') return;
    const speaker = SERVERS.find((name) => said.text.startsWith(`${name}: `));
    if (speaker === undefined) throw new Error(`nobody said: ${said.text}`);
    const text = short(speaker, { ...said, text: said.text.slice(speaker.length + 2) });
    if (text === null) return;
    this.add(speaker, text);
  }

  add(server: ServerName, text: string): void {
    this.#lines[server].push(text);
    this.#all.push(`${server}: ${text}`);
  }

  /** Returns the lines since the last call, first those of the primary, then those of the secondary. */
  take(): string[] {
    return SERVERS.flatMap((server) => this.#lines[server].splice(0).map((text) => line(server, text)));
  }

  /** Omits all lines until now. */
  forget(): void {
    for (const server of SERVERS) this.#lines[server] = [];
  }

  /** Returns whether this server has ever printed a certain code or text. */
  hasLogged(server: ServerName, words: string): boolean {
    return this.#all.some((text) => text.startsWith(`${server}: `) && text.includes(words));
  }
}

function short(speaker: ServerName, { code, text, fields }: LogLine): string | null {
  const { server, state, previous, why } = fields ?? {};
  if (typeof state === 'string' && typeof previous === 'string') {
    const because = typeof why === 'string' && why !== '' ? `: ${why}` : '';
    if (server === speaker) return `${previous} → ${state}${because}`;
    return state === 'DEAD' ? `sees the ${String(server)} DEAD${because}` : null;
  }
  if (PROGRESS.test(text)) return null;
  const told = text.replace(STORE_ID, '');
  return code === undefined ? told : `${code}: ${told}`;
}
