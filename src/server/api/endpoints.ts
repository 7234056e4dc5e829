/** Lists all endpoints of the admin API. The HTTP port, `lockstep`, `/openapi.json` and the manual use this table. */
import {
  BODY_BYTES_MAX,
  type AdminClient,
  type ApiResponseBody,
  type ApiRequestBody,
  type RequestContext,
  type ApiRoutes,
} from '../../admin/index.ts';
import type { ServerContext } from '../context.ts';
import { accessChangeEndpoint, accessEndpoint } from './access.ts';
import { accessPreviewEndpoint } from './access-preview.ts';
import { accessRulesEndpoint } from './access-rules.ts';
import { applyEndpoint } from './apply.ts';
import { archiveEndpoint, journalEndpoint } from './archive.ts';
import { retireEndpoint, unretireEndpoint } from './retirement.ts';
import { backupEndpoint } from './backup.ts';
import { certificateEndpoint } from './certificate.ts';
import { browseEndpoint, payloadEndpoint } from './browse.ts';
import { clientWaitsEndpoint } from './client-waits.ts';
import { clientsEndpoint, clientCommandEndpoint } from './clients.ts';
import { declaredQueuesEndpoint } from './declared-queues.ts';
import { queueHistoryEndpoint } from './queue-history.ts';
import { queueCommandEndpoint } from './queue-commands.ts';
import { queueMessagesEndpoint } from './queue-messages.ts';
import { directoryTestEndpoint } from './directory-test.ts';
import { doctorEndpoint } from './doctor.ts';
import { drillEndpoint } from './drill.ts';
import { eventsEndpoint } from './events.ts';
import { exchangeCommandEndpoint } from './exchange-commands.ts';
import { bindingsEndpoint, exchangesEndpoint, routeEndpoint } from './exchanges.ts';
import { forceActiveEndpoint, storeCutEndpoint, storeCutPlanEndpoint } from './force-active.ts';
import {
  forwardCommandEndpoint,
  forwardsEndpoint,
} from '../../features/forwards/server/forward-endpoints.ts';
import { forwardQueueEndpoint } from '../../features/forwards/server/forward-queue-endpoint.ts';
import { historyEndpoint } from './history.ts';
import { metricsEndpoint } from './metrics-endpoint.ts';
import { operatorChangeEndpoint, operatorsEndpoint } from './operators.ts';
import { profileChangeEndpoint, profileEndpoint } from './profile.ts';
import { profilePartEndpoint } from './profile-part.ts';
import { longestQueuesEndpoint } from './longest-queues.ts';
import {
  pairEndpoint,
  watchEndpoint,
  webLinkEndpoint,
  webSessionEndpoint,
  whoamiEndpoint,
  problemsEndpoint,
} from './pair.ts';
import { pairHistoryEndpoint } from './pair-history.ts';
import { registryEndpoint } from '../../features/services/server/registry-endpoint.ts';
import { publishEndpoint } from './publish.ts';
import { retainedDeletionEndpoint, retainedEndpoint } from './retained.ts';
import {
  storeEndpoint,
  storeCheckEndpoint,
  storeGiveUpEndpoint,
  storeConfirmLossEndpoint,
  storeRemoveOutdatedEndpoint,
} from './store.ts';
import { quarantineEndEndpoint, quarantineEndpoint } from './quarantine.ts';
import { storeUpgradeEndpoint } from './upgrade.ts';
import { userTrafficEndpoint } from './user-traffic.ts';
import { watchesEndpoint } from './watches.ts';
import { caKeyEndpoint, replaceEndpoint } from './replace.ts';
import { reloadEndpoint } from './reload.ts';
import {
  repositoriesEndpoint,
  repositoryCommandEndpoint,
} from '../../features/repositories/server/repository-endpoints.ts';
import { salvageDecisionEndpoint, salvageEndpoint, salvageProgressEndpoint } from './salvage.ts';
import {
  serviceCommandEndpoint,
  servicesEndpoint,
} from '../../features/services/server/service-endpoints.ts';
import { statusEndpoint } from './status.ts';
import { restartEndpoint, stopEndpoint } from './stop.ts';
import { subscriptionEndpoint } from './subscriptions.ts';
import { switchoverEndpoint } from './switchover.ts';
import { topicsEndpoint } from './topics.ts';
import { transactionCommandEndpoint, transactionsEndpoint } from './transactions.ts';
import { trendsEndpoint } from './trends.ts';
import {
  triggerMuteEndpoint,
  triggersEndpoint,
  triggerTestEndpoint,
} from '../../features/alerts/server/trigger-endpoints.ts';

export const endpoints = {
  'GET /status': statusEndpoint,
  'GET /pair': pairEndpoint,
  'GET /problems': problemsEndpoint,
  'GET /watch': watchEndpoint,
  'GET /metrics': metricsEndpoint,
  'GET /events': eventsEndpoint,
  'GET /history': historyEndpoint,
  'GET /trends': trendsEndpoint,
  'GET /pair-history': pairHistoryEndpoint,
  'GET /clients': clientsEndpoint,
  'GET /user-traffic': userTrafficEndpoint,
  'GET /client-waits': clientWaitsEndpoint,
  'GET /queues': longestQueuesEndpoint,
  'GET /declared-queues': declaredQueuesEndpoint,
  'GET /queue-history': queueHistoryEndpoint,
  'GET /exchanges': exchangesEndpoint,
  'GET /bindings': bindingsEndpoint,
  'POST /route': routeEndpoint,
  'GET /transactions': transactionsEndpoint,
  'GET /topics': topicsEndpoint,
  'GET /access': accessEndpoint,
  'GET /services': servicesEndpoint,
  'GET /forwards': forwardsEndpoint,
  'GET /triggers': triggersEndpoint,
  'GET /repositories': repositoriesEndpoint,
  'GET /store': storeEndpoint,
  'GET /salvage': salvageProgressEndpoint,
  'GET /whoami': whoamiEndpoint,
  'GET /operators': operatorsEndpoint,
  'GET /profile': profileEndpoint,
  'POST /registry': registryEndpoint,
  'POST /switchover': switchoverEndpoint,
  'GET /certificate': certificateEndpoint,
  'POST /reload': reloadEndpoint,
  'POST /restart': restartEndpoint,
  'POST /trigger-test': triggerTestEndpoint,
  'POST /triggers': triggerMuteEndpoint,
  'POST /directory-test': directoryTestEndpoint,
  'POST /doctor': doctorEndpoint,
  'POST /drill': drillEndpoint,
  'POST /stop': stopEndpoint,
  'POST /force-active': forceActiveEndpoint,
  'POST /replace': replaceEndpoint,
  'POST /ca-key': caKeyEndpoint,
  'POST /access': accessChangeEndpoint,
  'POST /access-rules': accessRulesEndpoint,
  'POST /access-preview': accessPreviewEndpoint,
  'POST /clients': clientCommandEndpoint,
  'POST /declared-queues': queueCommandEndpoint,
  'POST /exchanges': exchangeCommandEndpoint,
  'POST /subscriptions': subscriptionEndpoint,
  'POST /transactions': transactionCommandEndpoint,
  'POST /browse': browseEndpoint,
  'POST /payload': payloadEndpoint,
  'POST /queue-messages': queueMessagesEndpoint,
  'POST /retained': retainedEndpoint,
  'POST /retained-deletion': retainedDeletionEndpoint,
  'POST /watches': watchesEndpoint,
  'POST /publish': publishEndpoint,
  'POST /services': serviceCommandEndpoint,
  'POST /forwards': forwardCommandEndpoint,
  'POST /forward-queue': forwardQueueEndpoint,
  'POST /repositories': repositoryCommandEndpoint,
  'POST /store-check': storeCheckEndpoint,
  'POST /store-give-up': storeGiveUpEndpoint,
  'POST /store-confirm-loss': storeConfirmLossEndpoint,
  'GET /store-cut': storeCutPlanEndpoint,
  'POST /store-cut': storeCutEndpoint,
  'POST /store-remove-outdated': storeRemoveOutdatedEndpoint,
  'POST /store-upgrade': storeUpgradeEndpoint,
  'POST /salvage': salvageEndpoint,
  'POST /salvage-decision': salvageDecisionEndpoint,
  'GET /quarantine': quarantineEndpoint,
  'POST /quarantine-end': quarantineEndEndpoint,
  'POST /backup': backupEndpoint,
  'POST /archive': archiveEndpoint,
  'GET /journal': journalEndpoint,
  'POST /retire': retireEndpoint,
  'POST /unretire': unretireEndpoint,
  'POST /operators': operatorChangeEndpoint,
  'POST /profile': profileChangeEndpoint,
  'POST /apply': applyEndpoint,
  'POST /profile-part': profilePartEndpoint,
  'POST /web-link': webLinkEndpoint,
  'POST /web-session': webSessionEndpoint,
} as const;

export type Endpoints = typeof endpoints;
/** Sends the requests of `lockstep` to a server. */
export type ServerClient = AdminClient<Endpoints>;

export const routesOf = (server: ServerContext): ApiRoutes =>
  Object.fromEntries(Object.entries(endpoints).map(([name, endpoint]) => [name, endpoint.route(server)]));

type Handlers = {
  [K in keyof Endpoints]?: (
    body: ApiRequestBody<Endpoints[K]['requestSchema']>,
    context: RequestContext,
  ) =>
    | ApiResponseBody<Endpoints[K]['responseSchema']>
    | Promise<ApiResponseBody<Endpoints[K]['responseSchema']>>;
};

/** Returns the routes of a server that supports only some endpoints, with its own implementation of each. */
export const routesWith = (handlers: Handlers, otherwise: () => never): ApiRoutes =>
  Object.fromEntries(
    Object.entries(endpoints).map(([name, endpoint]) => {
      const handle = (handlers as Record<string, ApiRoutes[string]['handle']>)[name]; // It gets the body of its endpoint.
      return [name, { ...endpoint, bodyBytesMax: BODY_BYTES_MAX, handle: handle ?? otherwise }];
    }),
  );
