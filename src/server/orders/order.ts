/**
 * Defines an admin endpoint, with what all share: the check whether this server may handle the request, and the entry
 * in the event log.
 */
import * as z from 'zod';
import {
  BODY_BYTES_MAX,
  type Answer,
  type Body,
  type From,
  type OrderShape,
  type Refusal,
  type Route,
  type Streamed,
} from '../../admin/index.ts';
import { otherServer, serves } from '../../core/pair/index.ts';
import { COMMIT_MS_MAX } from '../commits.ts';
import { accessOrderFaults } from '../faults.ts';
import type { ServerParts } from '../parts.ts';

/** The command and the operator's reason, for the event log. */
export type Told = Readonly<{ order: string; why: string }>;

/** Text and bytes are sent as they are. */
type Answered<A extends z.ZodType | string> = A extends z.ZodType
  ? Answer<A>
  : string | Uint8Array | Streamed;

type Given<T extends z.ZodType | null, A extends z.ZodType | string, Q extends string> = Readonly<{
  role: OrderShape['role'];
  meaning: string;
  query?: Readonly<Record<Q, string>>;
  takes?: T;
  wanted?: string;
  bodyBytesMax?: (server: ServerParts) => number;
  status?: 202;
  answers: A;
  /** Only the active server handles the request. The other one refuses it, and `lockstep` then asks the active one. */
  needsActive?: (body: Body<T>) => boolean;
  /** Returns null if there is nothing to record. */
  event?: (body: Body<T>, from: From) => Told | null;
  act: (server: ServerParts, body: Body<T>, from: From) => Answered<A> | Promise<Answered<A>>;
}>;

export type Order<T extends z.ZodType | null, A extends z.ZodType | string, Q extends string> = OrderShape &
  Readonly<{ takes: T; answers: A; query: Readonly<Record<Q, string>> }> & {
    route(server: ServerParts): Route;
  };

export function order<
  A extends z.ZodType | string,
  T extends z.ZodType | null = null,
  Q extends string = never,
>(given: Given<T, A, Q>): Order<T, A, Q> {
  const { role, meaning, answers, status = 200 as const, bodyBytesMax } = given;
  const takes = (given.takes ?? null) as T; // Without a body, T is null.
  const query = given.query ?? ({} as Record<Q, string>); // Without a query, Q is never.
  const shape = { role, meaning, query, takes, wanted: given.wanted ?? keysOf(takes), status, answers };
  return {
    ...shape,
    route: (server) => ({
      ...shape,
      bodyBytesMax: bodyBytesMax?.(server) ?? BODY_BYTES_MAX,
      // The HTTP port has checked the body with `takes`.
      act: (body, from) => obeyed(given, server, body as Body<T>, from),
    }),
  };
}

const keysOf = (body: z.ZodType | null): string =>
  body !== null && 'shape' in body && typeof body.shape === 'object'
    ? `a JSON object with ${Object.keys(body.shape ?? {}).join(' and ')}`
    : 'another one';

async function obeyed<T extends z.ZodType | null, A extends z.ZodType | string, Q extends string>(
  { needsActive, event, act }: Given<T, A, Q>,
  server: ServerParts,
  body: Body<T>,
  from: From,
): Promise<unknown> {
  const refusal = needsActive?.(body) === true ? await elsewhere(server) : null;
  if (refusal !== null) return refusal;
  const answer = await act(server, body, from);
  const told = event?.(body, from) ?? null;
  // An endpoint with an event returns a result with `kind`.
  if (told !== null) record(server, told, from.who.name, answer as Outcome);
  return answer;
}

/** Returns null if this server is active. */
export async function elsewhere({ profile, pair, standing }: ServerParts): Promise<Refusal | null> {
  // Waits if this server is about to open its ports.
  if (serves(pair.state)) await standing.until(() => pair.takesClients || !serves(pair.state), COMMIT_MS_MAX);
  if (pair.takesClients) return null;
  const me = profile.server;
  const why = accessOrderFaults.LS_ACCESS_ELSEWHERE(me, pair.state, otherServer(me));
  return refused('LS_ACCESS_ELSEWHERE', why);
}

type Outcome = Readonly<{ kind: string; nowServing?: string; clientsWaitedMs?: number; why?: string }>;

export function record(
  { chronicle }: Pick<ServerParts, 'chronicle'>,
  told: Told,
  by: string,
  { kind, nowServing, clientsWaitedMs = 0, why }: Outcome,
): void {
  const waited = clientsWaitedMs === 0 ? '' : `, clients waited ${clientsWaitedMs} ms`;
  const more = nowServing === undefined ? why : `the ${nowServing} is active${waited}`;
  const outcome = more === undefined ? kind : `${kind}: ${more}`;
  chronicle.tell({ type: 'order', fields: { ...told, by, outcome } });
}

export const done = <T extends object>(more: T): T & Readonly<{ kind: 'done' }> => ({
  ...more,
  kind: 'done',
});
export const refused = (code: string, why: string): Refusal => ({ kind: 'refused', code, why });
/** The command was started but not completed. */
export const failed = (code: string, why: string): Refusal => ({ kind: 'failed', code, why });
/** The state of the server does not allow the command. */
export const refusedNow = (why: string): Refusal => refused('LS_ORDER_REFUSED', why);

/** The body of a command that needs only a reason. */
export const reason = z.object({
  why: z.string().min(1).describe('The reason, for the consoles and the event log.'),
});
