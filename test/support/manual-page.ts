/** Reads the numbered steps of a page of the manual, so that tests type what users type. */
import assert from 'node:assert';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from '../../src/profile/index.ts';

export class ManualPage {
  readonly #text: string;

  /** The addresses in the examples become those of `TwoMachines`. */
  constructor(name: string) {
    this.#text = readFileSync(join(projectDirectory, 'docs', name), 'utf8').replace(
      /\b(?:10\.0\.0|192\.168\.1)\.(\d+)/g,
      (_, last: string) => `10.77.0.${{ 1: 2, 2: 3 }[last] ?? last}`,
    );
  }

  /** Returns the text of a numbered step below a heading. */
  step(heading: string, number: number): string {
    const steps = this.#section(heading).split(/^(?=\d\. )/m);
    return steps.find((text) => text.startsWith(`${number}. `)) ?? '';
  }

  /** Returns the block of code that contains these words, below a heading that has no numbered steps. */
  block(heading: string, words: string): string[] {
    const lines =
      this.blocks(heading)
        .find((block) => block.includes(words))
        ?.split('\n') ?? [];
    assert(lines.length > 0, `no code with "${words}" below "${heading}"`);
    return lines;
  }

  /** Returns the blocks of code below a heading, or those of the whole page. */
  blocks(heading?: string): string[] {
    const text = heading === undefined ? this.#text : this.#section(heading);
    return (text.match(/(^ {4}.+\n)+/gm) ?? []).map((block) =>
      block.replace(/^ {4}/gm, '').replace(/\n$/, ''),
    );
  }

  /** Returns the lines of code in a step: commands, their output, or lines for a file. */
  code(heading: string, number: number): string[] {
    const lines = this.step(heading, number).match(/(?<=^ {7}).+/gm) ?? [];
    assert(lines.length > 0, `no code in step ${number} of "${heading}"`);
    return lines;
  }

  #section(heading: string): string {
    return this.#text.split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`)) ?? '';
  }
}
