/** Lists all endpoints of the admin API. The HTTP port, `lockstep`, `/openapi.json` and the manual use this table. */
import {
  BODY_BYTES_MAX,
  type AdminClient,
  type Answer,
  type Body,
  type From,
  type Routes,
} from '../../admin/index.ts';
import type { ServerParts } from '../parts.ts';
import { accessChange, accessPage } from './access.ts';
import { backupOrder } from './backup.ts';
import { clientWaitsPage } from './client-waits.ts';
import { clientsPage, endSessions } from './clients.ts';
import { declaredQueueOrder, declaredQueuesPage } from './declared-queues.ts';
import { doctorOrder } from './doctor.ts';
import { drillOrder } from './drill.ts';
import { eventsPage } from './events.ts';
import { forceActive } from './force-active.ts';
import { forwardOrder, forwardQueueOrder, forwardsPage } from './forwards.ts';
import { historyPage } from './history.ts';
import { metricsPage } from './metrics.ts';
import { operatorOrder, operatorsPage } from './operators.ts';
import { profileChange, profilePage, profilePart } from './profile.ts';
import { queuesPage } from './queues.ts';
import { pairPage, watchPage, webLink } from './pair.ts';
import { registryOrder } from './registry.ts';
import { reloadOrder } from './reload.ts';
import { repositoriesPage, repositoryOrder } from './repositories.ts';
import { salvageOrder, salvagePage } from './salvage.ts';
import { serviceOrder, servicesPage } from './services.ts';
import { statusPage } from './status.ts';
import { restartOrder, stopOrder } from './stop.ts';
import { switchoverOrder } from './switchover.ts';
import { trendsPage } from './trends.ts';
import { triggerOrder, triggersPage, triggerTest } from './triggers.ts';

export const orders = {
  'GET /status': statusPage,
  'GET /pair': pairPage,
  'GET /watch': watchPage,
  'GET /metrics': metricsPage,
  'GET /events': eventsPage,
  'GET /history': historyPage,
  'GET /trends': trendsPage,
  'GET /clients': clientsPage,
  'GET /client-waits': clientWaitsPage,
  'GET /queues': queuesPage,
  'GET /declared-queues': declaredQueuesPage,
  'GET /access': accessPage,
  'GET /services': servicesPage,
  'GET /forwards': forwardsPage,
  'GET /triggers': triggersPage,
  'GET /repositories': repositoriesPage,
  'GET /salvage': salvagePage,
  'GET /operators': operatorsPage,
  'GET /profile': profilePage,
  'POST /registry': registryOrder,
  'POST /switchover': switchoverOrder,
  'POST /reload': reloadOrder,
  'POST /restart': restartOrder,
  'POST /trigger-test': triggerTest,
  'POST /triggers': triggerOrder,
  'POST /doctor': doctorOrder,
  'POST /drill': drillOrder,
  'POST /stop': stopOrder,
  'POST /force-active': forceActive,
  'POST /access': accessChange,
  'POST /clients': endSessions,
  'POST /declared-queues': declaredQueueOrder,
  'POST /services': serviceOrder,
  'POST /forwards': forwardOrder,
  'POST /forward-queue': forwardQueueOrder,
  'POST /repositories': repositoryOrder,
  'POST /salvage': salvageOrder,
  'POST /backup': backupOrder,
  'POST /operators': operatorOrder,
  'POST /profile': profileChange,
  'POST /profile-part': profilePart,
  'POST /web-link': webLink,
} as const;

export type Orders = typeof orders;
/** Sends the requests of `lockstep` to a server. */
export type ServerClient = AdminClient<Orders>;

export const routesOf = (server: ServerParts): Routes =>
  Object.fromEntries(Object.entries(orders).map(([name, order]) => [name, order.route(server)]));

type Acts = {
  [K in keyof Orders]?: (
    body: Body<Orders[K]['takes']>,
    from: From,
  ) => Answer<Orders[K]['answers']> | Promise<Answer<Orders[K]['answers']>>;
};

/** Returns the routes of a server that supports only some endpoints, with its own implementation of each. */
export const routesWith = (acts: Acts, otherwise: () => never): Routes =>
  Object.fromEntries(
    Object.entries(orders).map(([name, order]) => {
      const act = (acts as Record<string, Routes[string]['act']>)[name]; // It gets the body of its endpoint.
      return [name, { ...order, bodyBytesMax: BODY_BYTES_MAX, act: act ?? otherwise }];
    }),
  );
