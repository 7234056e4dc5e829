import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ByteReader, ByteWriter } from '../../src/base/index.ts';

test('repeated texts are read as they were written', () => {
  // The characters of "Ã¤" have the numbers of the bytes of "ä".
  const texts = fc.array(fc.constantFrom('', 'a', 'ab', 'ac', 'ä', 'Ã¤'), { minLength: 30 });
  fc.assert(
    fc.property(texts, (written) => {
      const writer = new ByteWriter();
      for (const text of written) writer.text(text);
      const reader = new ByteReader(writer.take());
      expect([written.map(() => reader.repeatedText()), reader.left]).toEqual([written, 0]);
    }),
  );
});
