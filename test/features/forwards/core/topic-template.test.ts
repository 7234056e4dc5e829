import { expect, test } from 'vitest';
import { mappedTopic, unknownTopicField } from '../../../../src/features/forwards/core/index.ts';

test.each([
  ['{{topic}}', 'plant/a/temp', 'plant/a/temp'],
  ['site7/{{topic}}', 'plant/a/temp', 'site7/plant/a/temp'],
  ['{{level.2}}/{{level.3}}', 'plant/a/temp', 'a/temp'],
  ['x/{{rest.2}}', 'plant/a/temp', 'x/a/temp'],
  ['x/{{level.9}}/{{rest.9}}', 'plant/a', 'x//'],
  // A topic may look like a field or like a replacement pattern.
  ['x/{{topic}}', '{{level.1}}/$&', 'x/{{level.1}}/$&'],
])('%s makes of %s the topic %s', (template, topic, mapped) => {
  expect(mappedTopic(template, topic)).toBe(mapped);
});

test('a field that is misspelt is named', () => {
  expect(unknownTopicField('a/{{topic}}/{{level.2}}')).toBe(null);
  expect(unknownTopicField('a/{{levle.2}}/{{topic}}')).toBe('{{levle.2}}');
  expect(unknownTopicField('{{level.0}}')).toBe('{{level.0}}');
  expect(unknownTopicField('{{topic')).toBe('{{topic');
});
