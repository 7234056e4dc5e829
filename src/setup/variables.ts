/** Reads the environment variables with which a container is set up. Source: docs/setup/containers.md. */
import { errorText, trimmedText } from '../base/index.ts';
import { readTextFile } from '../profile/index.ts';
import { setupErrors, SetupError } from './errors.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

const EXTRAS = [
  [/^LOCKSTEP_\w+=/, 'the name of a variable, as in the output of `secrets`'],
  [/[\r\n]/, 'several lines'],
  [/\s#/, 'a comment'],
] as const;

/** Collects the errors of all variables, so that a user sees them together. */
export class Variables {
  /** About values that are used although they contain more than was probably intended. They show no value. */
  readonly warnings: string[] = [];
  readonly #environment: Environment;
  readonly #issues: string[] = [];

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** An empty variable counts as missing, because Compose passes an unset one that way. */
  has(name: string): boolean {
    return [name, `${name}_FILE`].some((each) => (this.#environment[each] ?? '').trim() !== '');
  }

  /**
   * Returns the converted text of a variable, or of the file that `<name>_FILE` names. Returns null if it is
   * missing or wrong. `convert` throws one sentence.
   */
  async optional<T>(name: string, convert: (text: string) => T): Promise<T | null> {
    if (!this.has(name)) return null;
    const [text = '', file = ''] = [this.#environment[name], this.#environment[`${name}_FILE`]?.trim()];
    try {
      if (file !== '' && text.trim() !== '') throw new Error(`${name} is set too. Use only one of the two`);
      return convert(file === '' ? text : await readTextFile(file));
    } catch (error) {
      this.#issues.push(`${file === '' ? name : `${name}_FILE`}: ${errorText(error)}`);
      return null;
    }
  }

  /** The same for one line of text. `wanted`: what to set it to. Returns an empty text after an error. */
  async required(name: string, wanted: string, convert = (text: string): string => text): Promise<string> {
    if (!this.has(name)) this.#issues.push(`${name}: missing. Set it to ${wanted}`);
    return (await this.optional(name, (text) => convert(this.#line(name, text)))) ?? '';
  }

  async pairName(): Promise<string> {
    return (await this.optional('LOCKSTEP_NAME', (text) => this.#line('LOCKSTEP_NAME', text))) ?? 'lockstep';
  }

  #line(name: string, text: string): string {
    const line = trimmedText(text);
    const extra = EXTRAS.find(([pattern]) => pattern.test(line))?.[1];
    if (extra !== undefined)
      this.warnings.push(
        `${name} contains ${extra}, and all of that is used as its value. Keep only the value itself`,
      );
    return line;
  }

  /** Throws a `SetupError` if any variable was missing or wrong. */
  check(): void {
    if (this.#issues.length > 0)
      throw new SetupError('LS_SETUP_VARIABLES', setupErrors.LS_SETUP_VARIABLES(this.#issues));
  }
}
