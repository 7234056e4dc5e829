/** Finds out whether a server or a member holds a service, for `service holds`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { nullIfUnavailable } from '../../../cli/access/active-server.ts';
import type { ResponseOf, ServerClient } from '../../../cli/target-options.ts';

type ServicesListing = ResponseOf<'GET /services'>;
type ServiceRow = ServicesListing['services'][number];
type ListingClient = Pick<ServerClient, 'get'>;

const POLL_MS = 200;
export const WAIT_TEXT = 'maximum wait while no server has the service, for example during a takeover';

type Held = ServiceRow & Readonly<{ token: number }>;

export const isHeld = (row: ServiceRow | undefined): row is Held => row !== undefined && row.holdsForMs > 0;

/** Returns this server's view of the service. While no server has it, asks again until one does or the time is over. */
export async function waitUntilHeld(
  name: string,
  waitMs: number,
  own: ListingClient,
  peer?: ListingClient,
): Promise<ServiceRow | undefined> {
  const end = performance.now() + waitMs;
  const rowOf = (listing: ServicesListing | null): ServiceRow | undefined =>
    listing?.services.find((row) => row.name === name);
  for (;;) {
    const row = rowOf(await own.get('/services'));
    if (row === undefined || isHeld(row) || isElsewhere(row) || row.state === 'stopped') return row;
    if (performance.now() >= end) return row;
    if (peer !== undefined && isHeld(rowOf(await nullIfUnavailable(() => peer.get('/services'))))) return row;
    await sleep(POLL_MS);
  }
}

/** For a service with `run: one`, a server knows which one has it. */
const isElsewhere = ({ state, why }: ServiceRow): boolean => state === 'stands by' && why !== '';
