/** Adds the name of the instance to the commands that a page suggests, and turns paths of the manual into commands. */
import { addInstanceToHints, addManualHints } from '../base/index.ts';

export const withInstanceHint = (text: string): string =>
  addInstanceToHints(document.body.dataset['instance'], addManualHints(text));
