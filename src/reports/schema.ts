/** The parts that most schemas have, and the type of a report. */
import * as z from 'zod';
import { SERVERS } from '../base/index.ts';

export const listOf = <T extends z.ZodType>(item: T) => z.array(item).readonly();
export const serverNameSchema = z.enum(SERVERS);
export const timestamp = z.number().describe('Milliseconds since 1970.');

type DeepReadonly<T> = T extends string | number
  ? T
  : T extends object
    ? { readonly [Key in keyof T]: DeepReadonly<T[Key]> }
    : T;

export type Report<Schema extends z.ZodType> = DeepReadonly<z.infer<Schema>>;
