/**
 * Alerts: decides which event is reported to whom, when, and with which text. No side effects; the runtime sends them.
 */
export { Alarm, NEW_MEMORY, type Memory, type Notice } from './alarm.ts';
export { forChat, withoutMarkup } from './chat-text.ts';
export { conditionText, recipientOf, spanText } from './brief.ts';
export { MUTE_MS_MAX, MUTES_NOTE, mutesFrom, mutesText, type Mute, type Mutes } from './mutes.ts';
export {
  NEW_RECORD,
  noteOf,
  OWED_MAX,
  patienceMs,
  recordFrom,
  recordText,
  waysOf,
  type Arrival,
  type Arrivals,
  type Owed,
  type TriggerRecord,
  type Way,
} from './owed.ts';
export { filledIn, plain, type TemplateFields } from './template.ts';
export { fieldsOf, type Wording } from './wording.ts';
