/** Finds the clients in the examples of the manual. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from '../../../src/profile/index.ts';
import { ManualPage } from '../manual-page.ts';

export type Example = Readonly<{ page: string; line: string }>;

/** Returns the lines of code that match, from the README and all pages except docs/clients/devices.md. */
export const examples = (pattern: RegExp): Example[] =>
  [...readdirSync(join(projectDirectory, 'docs'), { recursive: true, encoding: 'utf8' }), '../README.md']
    .filter((page) => page.endsWith('.md') && page !== 'clients/devices.md')
    .flatMap((page) =>
      new ManualPage(page)
        .blocks()
        .flatMap((block) => block.split('\n'))
        .filter((line) => pattern.test(line))
        .map((line) => ({ page, line: line.trim() })),
    );

/** Returns each `mosquitto_sub` that stays connected to another machine. */
export const durableSubscribers = (): Example[] => examples(/mosquitto_sub(?=.* -h )(?!.* -[CEW]\b)/);
