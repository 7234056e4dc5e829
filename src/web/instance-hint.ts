/** Adds the name of the instance to the commands that a page suggests. */
import { addInstanceToHints } from '../base/index.ts';

export const withInstanceHint = (text: string): string =>
  addInstanceToHints(document.body.dataset['instance'], text);
