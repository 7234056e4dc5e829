import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ByteReader, ByteWriter } from '../../src/base/index.ts';

test('repeated texts are read as they were written', async () => {
  // The characters of "Ã¤" have the numbers of the bytes of "ä".
  const texts = fc.array(fc.constantFrom('', 'a', 'ab', 'ac', 'ä', 'Ã¤'), { minLength: 30 });
  await fc.assert(
    fc.property(texts, (written) => {
      const writer = new ByteWriter();
      for (const text of written) writer.text(text);
      const reader = new ByteReader(writer.take());
      expect([written.map(() => reader.repeatedText()), reader.left]).toEqual([written, 0]);
    }),
  );
});

test('a text has the bytes of its UTF-8, wherever the buffer ends', async () => {
  const text = fc.string({
    unit: fc.constantFrom(...'aaaaaaaaaaaaaaaaaaaaä€😀\ud800'),
    maxLength: 60,
    size: 'max',
  });
  await fc.assert(
    fc.property(fc.nat(70), fc.array(text), (capacity, texts) => {
      const writer = new ByteWriter(capacity);
      expect(texts.map((one) => writer.text(one).take())).toEqual(
        texts.map((one) => new ByteWriter().bytes(Buffer.from(one)).take()),
      );
    }),
  );
});
