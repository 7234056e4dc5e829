/** The template for the topic that a message gets at the other system. */

const FIELD = /\{\{(?:(topic)|(level|rest)\.([1-9]\d?))\}\}/g;

/**
 * Fills in a template: `{{topic}}` is the whole topic, `{{level.2}}` its second level, `{{rest.3}}` everything from the
 * third level on. A level that the topic does not have is empty. `escape` gets each value with the template before it.
 */
export const mappedTopic = (
  template: string,
  topic: string,
  escape: (value: string, before: string) => string = unchanged,
): string =>
  template === '{{topic}}'
    ? topic
    : template.replaceAll(
        FIELD,
        (_, topicField: string | undefined, part: string, number: string, at: number) => {
          const before = template.slice(0, at);
          if (topicField !== undefined) return escape(topic, before);
          const levels = topic.split('/');
          const from = Number(number) - 1;
          return escape(part === 'level' ? (levels[from] ?? '') : levels.slice(from).join('/'), before);
        },
      );

const unchanged = (value: string): string => value;

/** Returns what is wrong with a template, for example `{{levle.2}}`; null if nothing. */
export const unknownTopicField = (template: string): string | null =>
  /\{\{[^}]*\}?\}?/.exec(template.replaceAll(FIELD, ''))?.[0] ?? null;

/** Returns the fields of a template that take levels, each with the first level that it takes. */
export const levelFields = (template: string): (readonly [field: string, level: number])[] =>
  [...template.matchAll(FIELD)].flatMap(([field, , , level]) =>
    level === undefined ? [] : [[field, Number(level)] as const],
  );
