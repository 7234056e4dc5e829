/**
 * Alerts: decides which event is reported to whom, when, and with which text. No side effects; the runtime sends them.
 */
export { meetsConditions, triggerThresholds, watchesQueues } from './conditions.ts';
export { mergedHistory } from './alert-history.ts';
export { AlertPolicy } from './alert-policy.ts';
export { isAboutPair } from './alert-traits.ts';
export { combineAlerts, combinedUnder, digestOf, haveCommonSubject } from './combine-alerts.ts';
export type { AlertNotice } from './subject-state.ts';
export { escapeEventMarkup, escapeMarkup } from './escape-markup.ts';
export { triggerConditionText, recipientOf } from './summary.ts';
export { MUTE_MS_MAX, MUTES_KEY, parseMutes, mutesText, type Mutes } from './mutes.ts';
export {
  EMPTY_TRIGGER_RECORD,
  triggerRecordKey,
  alertBackoffMs,
  parseTriggerRecord,
  triggerRecordText,
  alertMethodsOf,
  type PendingAlert,
  type TriggerRecord,
  type AlertMethod,
} from './pending-alert.ts';
export { renderTemplate, singleLine, type TemplateFields } from './template.ts';
export { alertFieldsOf } from './alert-text.ts';
