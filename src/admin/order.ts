/**
 * Defines the schema of an endpoint of the admin API: the role, the query, the body and the response. The server's
 * table of endpoints gives the HTTP server its routes, the client its types, and `/openapi.json` and the manual their
 * text.
 */
import type * as z from 'zod';
import type { Batch } from './batch.ts';
import type { Role, Who } from './roles.ts';

export type OrderShape = Readonly<{
  role: Role;
  meaning: string;
  /** Query parameters with their meanings. */
  query: Readonly<Record<string, string>>;
  /** Schema of the body; null if there is none. */
  takes: z.ZodType | null;
  /** Describes the body, for the error if it is wrong. */
  wanted: string;
  status: 200 | 202;
  /** Schema of the JSON, or the content type of text or bytes. */
  answers: string | z.ZodType;
}>;

/** The origin of a request. */
export type From = Readonly<{
  who: Who;
  query: URLSearchParams;
  batch: Batch | null;
  /** True if nobody else could read the request: it came over TLS, or from this machine. */
  isPrivate: boolean;
  /** Runs it once the response has been sent. */
  afterwards: (act: () => Promise<void>) => void;
}>;

export type Route = OrderShape &
  Readonly<{
    bodyBytesMax: number;
    /** Declared as a method, so that each route can take the type of its own schema. */
    act(body: unknown, from: From): unknown;
  }>;

/** Routes by method and path, for example `GET /status`. */
export type Routes = Readonly<Record<string, Route>>;
export type OrderShapes = Readonly<Record<string, OrderShape>>;

/** `close` is called if the client disconnects. */
export type Streamed = Readonly<{ bytes: AsyncIterable<Uint8Array>; close: () => void }>;

export type Body<T extends z.ZodType | null> = T extends z.ZodType ? z.infer<T> : null;
export type Answer<A extends z.ZodType | string> = A extends z.ZodType ? z.infer<A> : string;
export type Query<O extends OrderShape> = Readonly<
  Partial<Record<keyof O['query'] & string, string | number | null>>
>;
