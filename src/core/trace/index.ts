/** What becomes of messages: `Indexer` turns entries into rows, and `storyOf` those into a trace. `archive/trace` stores the rows. */
export { IndexPart } from './index-part.ts';
export { Indexer } from './indexer.ts';
export { contentsOf, hashOf, idsOf, keyOfContent, plainId } from './message-ids.ts';
export {
  rowFrom,
  TABLES,
  TEXT_COLUMNS,
  WIDTHS,
  withMark,
  type Key,
  type Mark,
  type Row,
  type Rows,
  type TableName,
} from './rows.ts';
export { storyOf, type Doubt, type IndexedEntries, type QueuePlace, type TraceEvent } from './story.ts';
