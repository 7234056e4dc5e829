/** Says before a change of settings, rules or users who it cuts off, and which messages it removes. */
export { previewAccess, type PlannedAccessChange } from './access-preview.ts';
export { previewQueue, previewSettings } from './settings-preview.ts';
