/**
 * Message selectors: conditions in a subset of SQL, with three-valued logic. Both servers evaluate the selector of a
 * subscription when they apply an operation, so the syntax, the meaning and the limits are part of the journal's format:
 * see `SelectorUse`. `isSelected` in `core/broker` applies a selector to a message. Source: Jakarta Messaging 3.1 §3.8.
 */
export {
  ID_FIELDS,
  keyTextOf,
  OPAQUE,
  type SelectorFields,
  type SelectorKey,
  type SelectorValue,
} from './expressions.ts';
export { checkSelector, CONVERT_PREFIX, parseSelector, type Selector } from './parse.ts';
export type { SelectorUse } from './parser.ts';
