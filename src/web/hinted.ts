/** Adds the name of the instance to the commands that a page suggests. */
import { hintsFor } from '../base/index.ts';

export const hinted = (text: string): string => hintsFor(document.body.dataset['instance'], text);
