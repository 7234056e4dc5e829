/**
 * Defines the schema of an endpoint of the admin API: the role, the query, the body and the response. The server's
 * table of endpoints gives the HTTP server its routes, the client its types, and `/openapi.json` and the manual their
 * text.
 */
import type * as z from 'zod';
import type { ChangeBatch } from './batch-header.ts';
import type { OperatorRole, Principal, QueueUse } from './roles.ts';

export type EndpointSchema = Readonly<{
  role: OperatorRole;
  /** True if archives may use it too. */
  isForArchives?: boolean | undefined;
  /** Opens it to grants. Returns those that the request needs without the role; null if none is enough. */
  uses?: ((body: unknown) => readonly QueueUse[] | null) | undefined;
  meaning: string;
  /** Query parameters with their meanings. */
  query: Readonly<Record<string, string>>;
  /** Schema of the body; null if there is none. */
  requestSchema: z.ZodType | null;
  /** Describes the body, for the error if it is wrong. */
  expectedBody: string;
  status: 200 | 202;
  /** Schema of the JSON, or the content type of text or bytes. */
  responseSchema: string | z.ZodType;
}>;

/** The origin of a request. */
export type RequestContext = Readonly<{
  principal: Principal;
  query: URLSearchParams;
  batch: ChangeBatch | null;
  /** True if nobody else could read the request: it came over TLS, or from this machine. */
  isPrivate: boolean;
  /** True if the request came from this machine. */
  isLocal: boolean;
  /** Runs it once the response has been sent. */
  afterResponse: (task: () => Promise<void>) => void;
}>;

export type ApiRoute = EndpointSchema &
  Readonly<{
    bodyBytesMax: number;
    /** Declared as a method, so that each route can take the type of its own schema. */
    handle(body: unknown, context: RequestContext): unknown;
  }>;

/** Routes by method and path, for example `GET /status`. */
export type ApiRoutes = Readonly<Record<string, ApiRoute>>;
export type EndpointSchemas = Readonly<Record<string, EndpointSchema>>;

/** `close` is called if the client disconnects. */
export type StreamedResponse = Readonly<{ bytes: AsyncIterable<Uint8Array>; close: () => void }>;

export type ApiRequestBody<T extends z.ZodType | null> = T extends z.ZodType ? z.infer<T> : null;
export type ApiResponseBody<A extends z.ZodType | string> = A extends z.ZodType ? z.infer<A> : string;
export type ApiQuery<O extends EndpointSchema> = Readonly<
  Partial<Record<keyof O['query'] & string, string | number | null>>
>;
