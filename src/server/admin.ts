/**
 * Opens the admin port and the web console of this server, with a certificate and the operators that both servers
 * know.
 */
import { openAdmin, type ApiPort } from '../admin/index.ts';
import { version } from '../profile/index.ts';
import { configurationsOf } from './peer-configurations.ts';
import { routesOf } from './api/endpoints.ts';
import { adminCertificate } from './api/certificate.ts';
import type { ServerContext } from './context.ts';
import { openWebServer } from './web/web-server.ts';

export async function openAdminPorts(server: ServerContext): Promise<readonly ApiPort[]> {
  const { profile, operators, log } = server;
  const certificate = await adminCertificate(server);
  const routes = routesOf(server);
  const admin = await openAdmin({
    ...profile.admin,
    secret: () => server.running.current.pair,
    archiveKeys: () => server.archives.keys,
    operatorAuthenticator: operators,
    whenRevoked: (principal, end) => server.directoryOperators.whenRevoked(principal, end),
    certificate,
    routes,
    status: () => server.status.current(),
    hasProblems: () => {
      const { flow, problems } = server.problems.current();
      return flow.word !== 'MOVING' || problems.length > 0;
    },
    configurations: configurationsOf(profile),
    version,
    clock: server.clock,
    log,
  });
  const web = await openWebServer(server, routes, certificate);
  return web === null ? [admin] : [admin, web];
}
