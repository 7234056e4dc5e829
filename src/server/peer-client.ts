/** Creates a client for the other server's admin API, which uses the pair's secret. */
import { AdminClient, type EndpointSchemas } from '../admin/index.ts';
import { serviceStopMsMax, type RunningProfile } from '../profile/index.ts';

/** `by`: the operator, for the log and the event log of that server. */
export const peerAdminClient = <O extends EndpointSchemas = EndpointSchemas>(
  running: Pick<RunningProfile, 'current'>,
  by = '',
): AdminClient<O> =>
  new AdminClient({
    host: running.current.peer.host,
    port: running.current.peer.adminPort,
    secret: () => running.current.pair,
    endMs: serviceStopMsMax(running.current.services),
    by,
  });
