/** Runs the parts of the import, and translates the attributes of the broker itself. */
import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { profileOptions } from '../../profile/index.ts';
import { anonymousAccessOf } from '../imported-profile.ts';
import type { ImportedBroker } from '../imported.ts';
import { importAuthorization } from './authorization.ts';
import { ConfDirectory } from './conf-directory.ts';
import { importConnectors } from './connectors.ts';
import { ImportContext, type ImportRequest } from './context.ts';
import { accountForRest, unknownGuards } from './leftovers.ts';
import { importPairLimits } from './limits.ts';
import { importLogins } from './logins.ts';
import { importMoveNeeds } from './move-needs.ts';
import { importNetworkConnectors } from './network-connectors.ts';
import { importSettingPlugins } from './plugins.ts';
import { importPolicies } from './policies.ts';
import { Report, type ReportText } from './report.ts';
import { readSpringFiles } from './spring.ts';
import { importDestinations } from './virtual-destinations.ts';

type ActiveMqImport = ImportedBroker &
  Pick<ImportContext, 'files'> &
  Readonly<{ moveFile: string; report: ReportText }>;

/** `path`: of an activemq.xml, its directory, or the directory above `conf`. Writes nothing. Throws a `SetupError` if there is no broker. */
export async function importActiveMq(path: string, request: ImportRequest): Promise<ActiveMqImport> {
  const file = mainFile(path);
  const report = new Report();
  const conf = new ConfDirectory(dirname(file), request.environment, report);
  const { roots, broker } = await readSpringFiles(file, conf);
  const context = new ImportContext(request, conf, broker);
  const guards = unknownGuards(context);
  const logins = await importLogins(
    context,
    guards.length + context.plugins('authorizationPlugin').length > 0,
  );
  const connectors = await importConnectors(context, logins.needsCertificates);
  const { hasPlainListener, listeners, further, protocols } = connectors;
  if (logins.hasDirectory && hasPlainListener) context.set('ldap', { loginsWithoutTls: 'allow' });
  const topics = await importDestinations(context);
  const { access, permissions } = importAuthorization(context, logins, guards, topics);
  importPolicies(context);
  importSettingPlugins(context);
  importBroker(context);
  importPairLimits(context, protocols.has('mqtt'));
  await importNetworkConnectors(context);
  const moveFile = importMoveNeeds(context, connectors, permissions);
  context.set('access', { withoutRules: access.rules.length > 0 ? 'deny' : 'allow' });
  logins.reportAnonymous(anonymousAccessOf({ listeners, further, sections: context.sections }));
  for (const root of roots) accountForRest(root);
  return {
    listeners,
    further,
    sections: context.sections,
    access,
    files: context.files,
    moveFile,
    report: report.text(),
  };
}

function mainFile(path: string): string {
  const isDirectory = (one: string): boolean => existsSync(one) && statSync(one).isDirectory();
  if (!isDirectory(path)) return path;
  const [here, below] = [join(path, 'activemq.xml'), join(path, 'conf', 'activemq.xml')];
  return !existsSync(here) && existsSync(below) ? below : here;
}

function importBroker(context: ImportContext): void {
  const { broker } = context;
  context.set('amqp', { topicNames: 'activemq' });
  context.set('stomp', { messageTypes: 'activemq' });
  broker.remark(
    'translated',
    'topics and STOMP messages keep their form with amqp.topicNames and stomp.messageTypes: activemq',
  );
  const jmsxUserId = broker.flag('populateJMSXUserID') === true ? 'login' : 'sender';
  context.set('access', { jmsxUserId });
  broker.note('translated', 'populateJMSXUserID', `access.jmsxUserId: ${jmsxUserId}`);
  if (jmsxUserId === 'login')
    broker.note(
      'differs',
      'populateJMSXUserID',
      'so that moved messages keep their JMSXUserID, add the user of lockstep move to access.jmsxUserIdTrusted',
    );
  const offlineMs = broker.number('offlineDurableSubscriberTimeout') ?? -1;
  if (offlineMs > 0) {
    const seconds = Math.min(
      profileOptions.durableSubscriptions.deleteAfter.max,
      Math.ceil(offlineMs / 1_000),
    );
    context.set('mqtt', { sessionExpiryMax: seconds });
    context.set('durableSubscriptions', { deleteAfter: seconds });
  }
  const expires =
    context.limitOf('durableSubscriptions', 'deleteAfter') > 0 ||
    context.limitOf('mqtt', 'sessionExpiryMax') < profileOptions.mqtt.sessionExpiryMax.default;
  broker.note(
    expires ? 'loss' : 'translated',
    'offlineDurableSubscriberTimeout',
    expires
      ? 'a subscriber that stays away too long loses its subscription with its messages (durableSubscriptions.deleteAfter, mqtt.sessionExpiryMax)'
      : 'durable subscriptions stay until they are deleted',
  );
  if (broker.flag('schedulerSupport') === true)
    broker.note(
      'differs',
      'schedulerSupport',
      'AMQ_SCHEDULED_DELAY works, but messages with AMQ_SCHEDULED_CRON, _PERIOD or _REPEAT are refused. Send those from a timer',
    );
  else
    broker.note(
      'common',
      'schedulerSupport',
      'ActiveMQ ignored AMQ_SCHEDULED_DELAY, but the pair delays such messages. Remove the property from programs that should not wait',
    );
  if (broker.flag('advisorySupport') === false)
    broker.note('unneeded', 'advisorySupport', 'the pair has no advisory topics either');
  else
    broker.note(
      'common',
      'advisorySupport',
      'the pair refuses consumers of advisory topics. Use its metrics or API (docs/operate/monitoring.md)',
    );
}
