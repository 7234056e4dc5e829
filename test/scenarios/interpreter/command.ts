/**
 * A command is a sentence in a transcript. Its pattern is that sentence with placeholders: `crash <servers>`
 * matches `crash primary`. The results of a command are printed. If a command requires something that is not
 * true, the scenario fails.
 */
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { ScenarioFailure, type Scene } from './scene.ts';

export type Command = Readonly<
  { form: string } & (
    | {
        /** The command waits, and only its consequences are printed. */
        does: (scene: Scene, words: Arguments) => unknown;
      }
    | { shows: (scene: Scene, words: Arguments) => readonly string[] | Promise<readonly string[]> }
  )
>;

/** By the name of their placeholder. */
export class Arguments {
  readonly #words: Readonly<Record<string, string>>;

  constructor(words: Readonly<Record<string, string>>) {
    this.#words = words;
  }

  text(name: string): string {
    const word = this.#words[name];
    if (word === undefined) throw new ScenarioFailure(`the form has no place <${name}>`);
    return word;
  }

  number(name: string): number {
    return Number(this.text(name));
  }

  /** `500ms` or `5s`. */
  get ms(): number {
    const text = this.text('time');
    return text.endsWith('ms') ? Number(text.slice(0, -2)) : Number(text.slice(0, -1)) * 1_000;
  }

  get server(): ServerName {
    return this.text('server') === 'primary' ? 'primary' : 'secondary';
  }

  /** One server, or both. */
  get servers(): readonly ServerName[] {
    const word = this.text('servers');
    return SERVERS.filter((name) => word === 'both' || word === name);
  }
}

const PLACEHOLDERS: Readonly<Record<string, string>> = {
  server: 'primary|secondary',
  servers: 'primary|secondary|both',
  time: '\\d+(?:\\.\\d+)?m?s',
  count: '\\d+',
  copy: '[12]',
  name: '[a-z-]+',
  states: '[A-Z_*-]+/[A-Z_*-]+|whole',
  text: '.+',
};

/** Returns the words in a sentence with this pattern; null if it does not match. */
export function argumentsOf(form: string, sentence: string): Arguments | null {
  const pattern = form.replaceAll(/<(\w+)>/g, (_, name: string) => {
    const place = PLACEHOLDERS[name];
    if (place === undefined) throw new Error(`no place is called <${name}>`);
    return `(?<${name}>${place})`;
  });
  const found = new RegExp(`^${pattern}$`).exec(sentence);
  return found === null ? null : new Arguments(found.groups ?? {});
}

export async function execute(
  commands: readonly Command[],
  scene: Scene,
  sentence: string,
): Promise<readonly string[]> {
  for (const command of commands) {
    const words = argumentsOf(command.form, sentence);
    if (words === null) continue;
    if ('shows' in command) return command.shows(scene, words);
    await command.does(scene, words);
    return [];
  }
  throw new ScenarioFailure('there is no such command');
}
