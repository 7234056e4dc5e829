/** Creates a client for the other server's admin API, which uses the pair's secret. */
import { AdminClient, type EndpointSchemas } from '../admin/index.ts';
import { serviceStopMsMax, type Profile } from '../profile/index.ts';

/** `by`: the operator, for the log and the event log of that server. */
export const peerAdminClient = <O extends EndpointSchemas = EndpointSchemas>(
  { pair, peer, services }: Profile,
  by = '',
): AdminClient<O> =>
  new AdminClient({
    host: peer.host,
    port: peer.adminPort,
    secret: pair.secret,
    endMs: serviceStopMsMax(services),
    by,
  });
