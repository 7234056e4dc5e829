/**
 * Defines the health endpoints for load balancers and monitors. They need no token, and reveal no more than the client
 * ports.
 */
import { verdict } from '../core/verdict/index.ts';
import type { ReportedStatus } from '../reports/index.ts';
import { acceptsClients } from './status.ts';

type HealthEndpoint = Readonly<{
  meaning: string;
  isHealthy: (status: ReportedStatus, hasProblems?: () => boolean) => boolean;
}>;

export const HEALTH_ENDPOINTS: Readonly<Record<string, HealthEndpoint>> = {
  '/health/live': {
    meaning:
      'the server is running and responding, regardless of its disk, the share or the witness, and the other server',
    isHealthy: () => true,
  },
  '/health/ready': {
    meaning: 'the server has started and is active, the standby, or waiting',
    isHealthy: ({ state }) => state !== 'STOPPED',
  },
  '/health/serving': {
    meaning: 'the server is active and accepts clients',
    isHealthy: acceptsClients,
  },
  '/health/protected': {
    meaning: 'either server can fail without the loss of any acknowledged message',
    isHealthy: (status) => status.openingMs === undefined && verdict(status, null).word === 'protected',
  },
  '/health/problems': {
    meaning: 'the pair is protected, messages are moving, and there is no other open problem',
    isHealthy: (_, hasProblems) => hasProblems?.() === false,
  },
};
