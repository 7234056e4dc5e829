/**
 * Turns the paths of pages in a text into the command that shows them. The sources name paths, because `npm run tidy`
 * checks those. An operator does not know where they start.
 */
import { QUOTED } from './instance-hints.ts';

const PAGE = String.raw`(?:setup|clients|operate|features|reference|internals)/[a-z-]+|EMERGENCY|QUEUES`;
const PATH = new RegExp(String.raw`${QUOTED}|(?<![^\s(])docs/(${PAGE})\.md\b`, 'g');

export const addManualHints = (text: string): string =>
  text.includes('docs/')
    ? text.replaceAll(PATH, (found, page?: string) =>
        page === undefined ? found : `lockstep help ${page.toLowerCase()}`,
      )
    : text;
