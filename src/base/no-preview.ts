/** The warning for a change whose effects are not known. The servers, the commands and the web console all print it. */
import { LAST_RELEASE } from './releases.ts';

export const noPreviewText = (why: string): string =>
  `there is no preview of whom this change cuts off, because ${why} [LS_PREVIEW_FAILED]`;

/** `server`: for example `the primary`. */
export const noPreviewInLastRelease = (server = 'the active server'): string =>
  noPreviewText(`${server} still runs ${LAST_RELEASE}`);
