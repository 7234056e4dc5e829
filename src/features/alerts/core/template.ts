/**
 * Fills the fields of an event into a template, for example `{{why}}`. The result is not evaluated again. Control
 * characters in the values become spaces, so that each value stays on its line.
 */

/** Fields that every event has in addition to its own. */
export const COMMON_FIELDS = [
  'pair',
  'server',
  'time',
  'event',
  'trigger',
  'count',
  'headline',
  'summary',
  'details',
] as const;

export type TemplateFields = Readonly<Record<string, string | number>>;

const FIELD = /\{\{\s*([\w-]+)\s*\}\}/g;

export const templateFieldNames = (template: string): string[] =>
  [...template.matchAll(FIELD)].map(([, name = '']) => name);

/** Only `details` may have several lines, because this program builds it from plain ones. */
export const renderTemplate = (template: string, fields: TemplateFields): string =>
  template.replaceAll(FIELD, (_, name: string) => {
    const value = Object.hasOwn(fields, name) ? String(fields[name]) : '';
    return name === 'details' ? value : singleLine(value);
  });

export const singleLine = (text: string): string =>
  text.replaceAll(/[\u0000-\u001f\u007f-\u009f\u2028\u2029]+/g, ' ');
