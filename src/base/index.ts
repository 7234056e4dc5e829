/** Basic tools that at least three directories use. This directory imports no other. */
export { monthsIn, parseQuantity, SIZE_UNITS, TIME_UNITS, parseYesNo } from './parse-quantity.ts';
export { assert, InternalError, required, unreachable } from './assert.ts';
export { type Branded } from './brand.ts';
export { ByteReader, ByteWriter, ownCopy } from './bytes.ts';
export { type Cancel, type Clock } from './clock.ts';
export { CodedError } from './coded-error.ts';
export { errorCode, errorText, isBug, nullIfMissing } from './errors.ts';
export { LIMITS, NO_LIMIT, PAIR_LIMITS, type PairLimit } from './limits.ts';
export { type Log, type LogLevel, type LogLine } from './log.ts';
export { Mutex } from './mutex.ts';
export { mountContaining, mountOption, parseMounts, type MountEntry } from './mount-table.ts';
export {
  bytesFromBase64,
  payloadPreview,
  isShownAsHex,
  PAYLOAD_FORMATS,
  payloadText,
  visibleText,
  type PayloadFormat,
} from './payload-text.ts';
export { IntMap } from './int-map.ts';
export {
  findSuspiciousCharacter,
  findUndecodedCharacter,
  placeholderIn,
  normaliseInput,
  findDecomposedCharacter,
  trimmedText,
  typedTextIssue,
  typographicQuote,
} from './suspicious-character.ts';
export {
  choice,
  defaultsOf,
  condition,
  count,
  flag,
  list,
  milliseconds,
  named,
  networkPort,
  path,
  seconds,
  size,
  text,
  type AnyOption,
  type Condition,
  type Options,
  type OptionTree,
  type Relation,
  type ValuesOf,
} from './option.ts';
export { addInstanceToHints, PAIR_COMMANDS, systemdUnitOf } from './instance-hints.ts';
export { addManualHints } from './manual-hints.ts';
export { exposesCredential, exposureRemedy, isLoopbackHost } from './plain-network.ts';
export { type Random } from './random.ts';
export { ReceiveBuffer } from './receive-buffer.ts';
export { THROTTLE_MS, ThrottledWarnings } from './throttled-warnings.ts';
export { isRetiredKey, isRetiredValue, RETIRED_CAUSES, RETIRED_NAMES } from './retired-names.ts';
export { encodeTextLike, encodingOf, decodeText, TEXT_BYTES_MAX, whyUnreadable } from './decode-text.ts';
export { otherServer, SERVERS, type ServerName, type StateName } from './server-name.ts';
export {
  collectsTemporaryTopics,
  ACTIVEMQ_ADMIN_PREFIX,
  ACTIVEMQ_FAMILY_PREFIX,
  FAMILY_PREFIX,
  isActiveMqFamily,
  FILTER_LIST_ADVICE,
  filterWarning,
  isMqttText,
  EXCHANGE_FAMILY_PREFIX,
  isFamily,
  isQueueFamily,
  isTopicFilter,
} from './topic-filter.ts';
export { shellQuote, shellSplit } from './shell-quote.ts';
export {
  asSentence,
  bytesText,
  countText,
  countWithNoun,
  dateText,
  durationText,
  exactDurationText,
  minuteText,
  zonedText,
  pluralText,
  profileSizeText,
  profileTimeText,
  roundedTimeText,
  timeOfDay,
} from './format.ts';
export { isAscii, isUtf8 } from './utf8-check.ts';
export { isAsciiAt, putText, textSize } from './utf8.ts';
export {
  byJmsProtocol,
  JMS_PROTOCOLS,
  LISTENER_KINDS,
  otherProtocolIn,
  PROTOCOL_NAMES,
  protocolOfKind,
  jmsProtocolText,
  protocolsOf,
  topicStyleIn,
  topicStyleOf,
  protocolOpenedBy,
  PROTOCOLS,
  type JmsProtocol,
  type ListenerKind,
  type ProtocolName,
  type Transport,
} from './protocols.ts';
export { foreignQueueName, foreignTopic, queuePatternIssue, type ForeignName } from './foreign-names.ts';
export { DamageError, damageIn, type Damage } from './damage-error.ts';
export { isOlderRelease, LAST_RELEASE, NEEDS_CURRENT_FORMAT } from './releases.ts';
export { matchesPattern, matchesPieces } from './pattern.ts';
export { isInFamily, mayOverlapFamily, queueFamilyOf, QUEUES, type QueueFamily } from './queue-family.ts';
export {
  grantPatternIssue,
  GRANTS,
  grantsText,
  isGranted,
  type Grant,
  type QueueGrants,
} from './queue-grants.ts';
export {
  runToCompletion,
  STEP_BYTES,
  turnsOf,
  type SlicedWork,
  type TurnBudget,
  type Turns,
} from './turns.ts';
export {
  mapQueueSettings,
  QUEUE_DEFAULTS,
  BACKOFF_KEYS,
  FORMAT_8_KEYS,
  OWN_ROUTING_KEY,
  QUEUE_SETTING_KEYS,
  QUEUE_SETTINGS,
  queueSettingText,
  type QueueSettingKey,
  type QueueSettingValues,
} from './queue-settings.ts';
export { STALL_CAUSES, type StallCause } from './stall-causes.ts';
export { textHash } from './text-hash.ts';
export { WireError } from './wire-error.ts';
export { PROBLEM_AREAS, PROBLEM_SEVERITIES } from './problem-areas.ts';
export {
  deadLetterQueueOf,
  isDeadLetterQueue,
  OWN_DEAD_LETTER_QUEUE,
  sourceQueueOf,
} from './dead-letter-queue.ts';
export { ALL_LINKS_BYTES_MAX } from './memory-use.ts';
export { addToTopN } from './top-n.ts';
export { activeMqPatternIssue, matchesActiveMqPattern } from './activemq-pattern.ts';
export { virtualTopicOf, virtualTopicsFrom, type VirtualTopics } from './virtual-topics.ts';
export { mqttTopicOf, swapSeparators, TOPIC_STYLES, type TopicStyle } from './topic-style.ts';
export {
  ALARM_STEPS,
  MEMORY_BYTES_MIN,
  MEMORY_LEVELS,
  STATE_KINDS,
  textMemory,
  type AlarmStep,
  type MemoryLevel,
  type MemorySample,
  type StateCapacity,
  type StateKind,
  type StateUse,
} from './state-memory.ts';
export {
  addFlows,
  isBusier,
  isTrafficSort,
  NO_FLOW,
  TRAFFIC_SORTS,
  trafficValue,
  type Flow,
  type Traffic,
  type TrafficSort,
} from './traffic.ts';
export { PAUSE_KINDS, type PauseKind } from './pause-kinds.ts';
export { OPERATOR_PASSWORD_LENGTH_MIN, operatorPasswordIssue } from './operator-password.ts';
export { noPreviewInLastRelease, noPreviewText } from './no-preview.ts';
export {
  DEFAULT_EXCHANGE,
  escapeKey,
  escapeName,
  exchangeName,
  EXCHANGES,
  isDefaultExchange,
  isRoutedAddress,
  isServerNamed,
  prefixIn,
  prefixOfHost,
  publicationAt,
  queueByKey,
  routedAddress,
  SERVER_NAMED,
  shownAddress,
  unescaped,
  writtenExchange,
  writtenName,
  type Publication,
} from './exchange-names.ts';
export {
  argumentOf,
  declaredDefaults,
  isQuorum,
  keySettingOf,
  numberIn,
  QUEUE_ARGUMENTS,
  queueArgumentIssue,
  rejectsPublish,
  settingsOfArguments,
  sortedArguments,
  textIn,
  type Arguments,
  type QueueDeclaration,
} from './queue-arguments.ts';
export {
  argumentsText,
  checkedArguments,
  routedNameIssue,
  SHORT_TEXT_BYTES,
  typedArgument,
  virtualHostIssue,
} from './typed-routing.ts';
