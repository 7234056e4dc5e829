/** Defines the schemas that several endpoints share. With them, the compiler checks what each endpoint returns. */
import * as z from 'zod';

export const opIdSchema = z.object({ seq: z.number(), index: z.number() });

/** The answer to a request that the server did not carry out. */
export const refusalSchema = z
  .object({
    kind: z
      .enum(['refused', 'failed'])
      .describe('refused: nothing was changed. failed: it was started, but not completed.'),
    code: z.string().describe('As in docs/reference/errors.md.'),
    why: z.string(),
  })
  .describe('The request was valid, but was refused or failed. The HTTP status is still 200.');
export type ApiRefusal = Readonly<z.infer<typeof refusalSchema>>;

/** The answer to a request that can be refused. */
export const resultSchema = <T extends z.ZodRawShape>(done: T) =>
  z.union([z.object({ kind: z.literal('done'), ...done }), refusalSchema]);

export const errorSchema = z.object({
  code: z.string().describe('As in docs/reference/errors.md.'),
  why: z.string(),
});

/** Marks what the manual of the last release shows, and has lost its purpose. It still works, but the manual leaves it out. */
export const deprecated = <Schema extends z.ZodType>(schema: Schema): Schema =>
  schema.meta({ deprecated: true });

/** Has no effect here. The web console passes it on to an active server of the last release. */
export const raiseFormatSchema = deprecated(z.boolean().optional());
