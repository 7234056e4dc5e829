/** Finds out whether a server or a member holds a service, for `service holds`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { unlessUnable } from '../access/access.ts';
import type { AnswerTo, ServerClient } from '../target.ts';

type ServicesListing = AnswerTo<'GET /services'>;
type Row = ServicesListing['services'][number];
type Asked = Pick<ServerClient, 'get'>;

const LOOK_MS = 200;
export const WAIT_TEXT = 'maximum wait while no server has the service, for example during a takeover';

type Held = Row & Readonly<{ token: number }>;

export const isHeld = (row: Row | undefined): row is Held => row !== undefined && row.holdsForMs > 0;

/** Returns this server's view of the service. While no server has it, asks again until one does or the time is over. */
export async function whenHeld(
  name: string,
  waitMs: number,
  own: Asked,
  peer?: Asked,
): Promise<Row | undefined> {
  const end = performance.now() + waitMs;
  const rowOf = (listing: ServicesListing | null): Row | undefined =>
    listing?.services.find((row) => row.name === name);
  for (;;) {
    const row = rowOf(await own.get('/services'));
    if (row === undefined || isHeld(row) || isElsewhere(row) || row.state === 'stopped') return row;
    if (performance.now() >= end) return row;
    if (peer !== undefined && isHeld(rowOf(await unlessUnable(() => peer.get('/services'))))) return row;
    await sleep(LOOK_MS);
  }
}

/** For a service with `run: one`, a server knows which one has it. */
const isElsewhere = ({ state, why }: Row): boolean => state === 'stands by' && why !== '';
