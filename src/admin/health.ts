/**
 * Defines the health endpoints for load balancers and monitors. They need no token, and reveal no more than the client
 * ports.
 */
import { serves } from '../core/pair/index.ts';
import type { ServerStatus } from './status.ts';
import { verdict } from '../core/verdict/index.ts';

type Health = Readonly<{ meaning: string; of: (status: ServerStatus) => boolean }>;

export const HEALTH: Readonly<Record<string, Health>> = {
  '/health/live': {
    meaning:
      'the server is running and responding, regardless of its disk, the share or the witness, and the other server',
    of: () => true,
  },
  '/health/ready': {
    meaning: 'the server has started and is active, the standby, or waiting',
    of: ({ state }) => state !== 'STOPPED',
  },
  '/health/serving': {
    meaning: 'the server is active and accepts clients',
    of: ({ state }) => serves(state),
  },
  '/health/protected': {
    meaning: 'either server can fail without the loss of any acknowledged message',
    of: (status) => verdict(status, null).word === 'protected',
  },
};
