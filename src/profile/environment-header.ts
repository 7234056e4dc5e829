/** Writes and reads the first line of a profile that a container makes from its environment. The line lists the keys. */
import * as z from 'zod/mini';

type Paths = readonly (readonly string[])[];

const HEADER = '# Each start of the container sets these keys from its environment: ';

export const environmentHeader = (paths: Paths): string => `${HEADER}${JSON.stringify(paths)}`;

/** Returns null if the profile was not made from the environment. Throws if the line was damaged. */
export const environmentPathsIn = (text: string): Paths | null =>
  text.startsWith(HEADER)
    ? z.array(z.array(z.string())).parse(JSON.parse(text.slice(HEADER.length, text.indexOf('\n'))))
    : null;
