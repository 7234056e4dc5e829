/** What becomes of the elements and attributes that no part of the import translates. */
import type { Outcome } from './report.ts';

/** `names`: separated by white space. An attribute that is `false`, `0` or `-1` is off, unless the row has its value, as in `a=false`. */
type Row = readonly [outcome: Outcome, names: string, text: string];

const STORE = 'each server has its own store, and syncs it before it acknowledges a message';
const CACHE = "it tunes ActiveMQ's memory or threads. The pair keeps queued messages on disk";

/** A row covers everything inside the element. */
export const ELEMENTS: readonly Row[] = [
  [
    'unneeded',
    'persistenceAdapter persistenceFactory tempDataStore jobSchedulerStore ioExceptionHandler',
    STORE,
  ],
  [
    'unneeded',
    `memoryUsage tempUsage jobSchedulerUsage pendingQueuePolicy pendingSubscriberPolicy pendingDurableSubscriberPolicy messageGroupMapFactory
    taskRunnerFactory persistenceTaskRunnerFactory producerSystemUsage consumerSystemUsage`,
    CACHE,
  ],
  ['unneeded', 'shutdownHooks description', "it concerns only ActiveMQ's process"],
  ['unneeded', 'sslContext', 'no imported connector uses TLS'],
  ['unneeded', 'networkBridgeFilterFactory', 'it applies only to network connectors'],
  ['unneeded', 'virtualSelectorCacheBrokerPlugin', 'queues of virtual topics get all messages'],
  ['unneeded', 'runtimeConfigurationPlugin', 'lockstep apply changes the settings of a running pair'],
  [
    'unneeded',
    'roundRobinDispatchPolicy strictOrderDispatchPolicy simpleDispatchPolicy',
    'consumers of a queue take turns, and all subscribers of a topic see the same order',
  ],
  [
    'loss',
    'networkConnector multicastNetworkConnector ldapNetworkConnector networkConnectorURIs jmsQueueConnector jmsTopicConnector proxyConnector',
    'no messages pass to or from the other broker. Set up a forward (docs/features/queue-forwards.md), or give that broker a static bridge to the pair',
  ],
  [
    'loss',
    'camelContext routeContext',
    'its routes no longer run. Run them in a program of their own that connects to the pair',
  ],
  [
    'loss',
    'mirroredQueue',
    'no topic gets copies of queued messages. Let producers send to a topic that the queue collects with from',
  ],
  [
    'loss',
    'fixedCountSubscriptionRecoveryPolicy fixedSizedSubscriptionRecoveryPolicy lastImageSubscriptionRecoveryPolicy timedSubscriptionRecoveryPolicy queryBasedSubscriptionRecoveryPolicy',
    'a new subscriber gets no earlier messages. Use durable subscriptions',
  ],
  [
    'unneeded',
    'noSubscriptionRecoveryPolicy retainedMessageSubscriptionRecoveryPolicy',
    'new subscribers get only retained MQTT messages',
  ],
  [
    'loss',
    'forcePersistencyModeBrokerPlugin',
    'queues store all messages, but a producer does not wait for a non-persistent one, which a crash can lose. Let producers send persistent messages',
  ],
  [
    'differs',
    'pendingMessageLimitStrategy messageEvictionStrategy',
    'the pair skips no message for a slow subscriber. One that is not durable is disconnected at mqtt.localQueuesSizeMax instead',
  ],
  [
    'differs',
    'slowConsumerStrategy',
    'the pair does not disconnect a slow consumer of a queue or durable subscription that still responds. Use an alert (docs/operate/alerts.md)',
  ],
  [
    'differs',
    'priorityDispatchPolicy priorityNetworkDispatchPolicy',
    'consumers take turns, whatever their priority. Use an exclusive consumer',
  ],
  ['common', 'managementContext', 'the pair has no JMX. Use its metrics or API (docs/operate/monitoring.md)'],
  [
    'differs',
    'statisticsBrokerPlugin',
    'requests to ActiveMQ.Statistics get no reply. Use the metrics or the API (docs/operate/monitoring.md)',
  ],
  [
    'differs',
    'loggingBrokerPlugin traceBrokerPathPlugin udpTraceBrokerPlugin multicastTraceBrokerPlugin connectionDotFilePlugin destinationDotFilePlugin',
    'the pair does not trace messages. Use its event log and web console',
  ],
  [
    'differs',
    'destinationsPlugin',
    'the destinations in its file were not imported. Clients create them again, or use lockstep queue create',
  ],
  [
    'differs',
    'destinationPathSeparatorPlugin',
    'only dots separate the segments of a name. Change the wildcards of your programs',
  ],
  ['differs', 'publishedAddressPolicy', 'give clients the addresses of both servers'],
];

/** Elements that only hold others. */
export const WRAPPERS = new Set(
  'networkConnectors jmsBridgeConnectors proxyConnectors services dispatchPolicy subscriptionRecoveryPolicy'.split(
    ' ',
  ),
);

/** By the name of their class. */
export const BEANS: readonly (readonly [name: RegExp, text: string])[] = [
  [/Log4jLogQuery$/, "it shows ActiveMQ's log in its console"],
  [/DataSource$/, "it is the database of ActiveMQ's store"],
];

export const ATTRIBUTES: readonly Row[] = [
  [
    'unneeded',
    `id name brokerName brokerId brokerObjectName useLocalHostBrokerName start startAsync restartAllowed useShutdownHook systemExitOnShutdown
    systemExitOnShutdownExitCode useLoggingForShutdownErrors enableStatistics populateUserNameInMBeans mbeanInvocationTimeout vmConnectorURI displayStackTrace
    warnOnRemoteClose enableStatusMonitor discoverLoginConfig blockedProducerWarningInterval checkLimitsLogLevel depends-on default-lazy-init default-autowire destroy-method`,
    "it concerns only ActiveMQ's process",
  ],
  [
    'unneeded',
    `dataDirectory dataDirectoryFile tmpDataDirectory schedulerDirectory persistent storeOpenWireVersion passiveSlave waitForSlave waitForSlaveTimeout
    shutdownOnMasterFailure shutdownOnSlaveFailure schedulePeriodForDiskUsageCheck diskUsageCheckRegrowThreshold adjustUsageLimits`,
    STORE,
  ],
  [
    'unneeded',
    `memoryLimit cursorMemoryHighWaterMark storeUsageHighWaterMark useCache maxPageSize maxBrowsePageSize maxExpirePageSize lazyDispatch optimizedDispatch
    reduceMemoryFootprint doOptimzeMessageStorage optimizeMessageStoreInFlightLimit minimumMessageSize dedicatedTaskRunner taskRunnerPriority persistenceThreadPriority
    splitSystemUsageForProducersConsumers producerSystemUsagePortion consumerSystemUsagePortion concurrentSend copyMessage transactedSend disableAsyncDispatch
    usePrefetchExtension expireMessagesPeriod maxPurgedDestinationsPerSweep offlineDurableSubscriberTaskSchedule cacheTempDestinations timeBeforePurgeTempDestinations
    enableAudit maxAuditDepth maxProducersToAudit maxQueueAuditDepth messageGroupMapFactoryType`,
    CACHE,
  ],
  [
    'unneeded',
    'keepDurableSubsActive persistJMSRedelivered processNonPersistent useQueueForQueueMessages useQueueForTopicMessages destinationPerDurableSubscriber producerFlowControl',
    'the pair always does this',
  ],
  [
    'unneeded',
    'networkConnectorStartAsync auditNetworkProducers gcWithNetworkConsumers useVirtualDestSubs useVirtualDestSubsOnCreation local',
    'it applies only to network connectors',
  ],
  [
    'unneeded',
    'keyStoreType keyStoreAlgorithm trustStoreType trustStoreAlgorithm secureRandomAlgorithm provider protocol',
    'the form of a store is recognised, and the pair uses TLS 1.2 or later',
  ],
  [
    'unneeded',
    'keyStore keyStorePassword keyStoreKeyPassword trustStore trustStorePassword crlPath',
    'no imported connector uses this store',
  ],
  ['differs', 'producerFlowControl=false', 'producers wait while a queue is full, but not because of memory'],
  [
    'differs',
    'sendFailIfNoSpace sendFailIfNoSpaceAfterTimeout',
    'a send to a full queue waits instead of failing. For OpenWire clients, set jms.sendTimeout in their URLs',
  ],
  [
    'unneeded',
    'useAuthenticatedPrincipalForJMSXUserID',
    'with populateJMSXUserID, the pair always names the user who has logged in',
  ],
  ['differs', 'percentLimit', 'queues have fixed limits. Check sizeMax in queueSettings'],
  ['common', 'useJmx', 'the pair has no JMX. Use its metrics or API (docs/operate/monitoring.md)'],
  [
    'differs',
    `advisoryForConsumed advisoryForDelivery advisoryForDiscardingMessages advisoryForFastProducers advisoryForSlowConsumers advisoryWhenFull
    sendAdvisoryIfNoConsumers includeBodyForAdvisory anonymousProducerAdvisorySupport`,
    'the pair has no advisory topics. Use alerts (docs/operate/alerts.md)',
  ],
  [
    'differs',
    'topicPrefetch durableTopicPrefetch queueBrowserPrefetch',
    "each client's own prefetch applies. Set jms.prefetchPolicy in its URL",
  ],
  [
    'differs',
    'topicPrefetch=0 durableTopicPrefetch=0',
    "each client's own prefetch applies. Set jms.prefetchPolicy in its URL",
  ],
  [
    'differs',
    'allConsumersExclusiveByDefault',
    'consumers share the queue, so messages can be processed out of order. Add ?consumer.exclusive=true to its name in each consumer',
  ],
  [
    'differs',
    'strictOrderDispatch useConsumerPriority consumersBeforeDispatchStarts timeBeforeDispatchStarts',
    'consumers take turns from the first one on. For one consumer at a time, make them exclusive',
  ],
  [
    'differs',
    'updateClusterClients updateClusterClientsOnRemove rebalanceClusterClients updateClusterFilter discoveryUri',
    'clients are not told of brokers. Give them the addresses of both servers',
  ],
  [
    'differs',
    'allowLinkStealing',
    'a second JMS connection with the same client ID is refused, and an MQTT one replaces the first',
  ],
  [
    'differs',
    'maximumConsumersAllowedPerConnection maximumProducersAllowedPerConnection maxDestinations',
    'the pair has its own limits (docs/reference/limits.md)',
  ],
  [
    'differs',
    'topicPrefix topicSuffix',
    'each durable subscription has its own dead letters. Operators see them with lockstep queue',
  ],
  [
    'differs',
    'expiration',
    "dead letters don't expire. To limit them, give their queue messagesMax and whenFull: dropOldest in queueSettings. That also drops the dead letters of all queues that share it",
  ],
  [
    'differs',
    'deleteAllMessagesOnStartup persistent=false',
    'the pair keeps its messages through a restart. To delete some, use lockstep queue purge',
  ],
  [
    'differs',
    'dropOnResourceLimit',
    "while one of its queues is full, the topic's producers wait. To drop messages instead, set whenFull in queueSettings",
  ],
  [
    'rights',
    'rejectDurableConsumers',
    'clients can now create durable subscriptions. To forbid that, set autoQueues.subscriptionsMax: 0',
  ],
  ['loss', 'alwaysRetroactive', 'a new subscriber gets no earlier messages. Use durable subscriptions'],
  [
    'loss',
    'useMirroredQueues useTempMirroredQueues',
    'no topic gets copies of queued messages. Let producers send to a topic that the queue collects with from',
  ],
];

export const rowFor = (rows: readonly Row[], name: string): Row | undefined =>
  rows.find(([, names]) => names.split(/\s+/).includes(name));
