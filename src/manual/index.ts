/** The manual, for `lockstep help` and the web console. Load it on demand: a server needs none of it. */
export { Manual, placeText, type Place } from './manual.ts';
export { plainText, type Entry, type MarkedToken, type Page, type Token, type Tokens } from './page.ts';
export { ManualSearch } from './search.ts';
