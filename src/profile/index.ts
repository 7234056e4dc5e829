/**
 * Profiles: the configuration of one server, a YAML file that operators edit. Each option is defined once, in
 * the directory whose code uses it. This directory collects the options, reads and checks profiles, and
 * prints options for profiles, the manual and `lockstep options`.
 */
export { serviceStopMsMax } from '../features/services/options.ts';
export { hostsMayOverlap, SHIPPED_SECRET } from './cross-key-rules.ts';
export { effectOfKey } from './key-effects.ts';
export { isLivePath, isSection } from './key-tree.ts';
export { enabledListeners } from '../io/net/options.ts';
export { resourceConflicts } from './conflicts.ts';
export { draftProfile, keysChangedBy, hashOf, type ProfileDraft } from './draft.ts';
export { profileErrors, InvalidProfileError, type ProfileIssue } from './errors.ts';
export { parseHostAndPort, hostAndPortText, parseHost, type HostAndPort } from './host.ts';
export { isLoopbackHost, listenHostIssue, parseNetwork, parseWebAddress, webAddressHosts } from './host.ts';
export { lockLocation, witnessAddress } from './lock.ts';
export { WITNESS_PORT } from './server-options.ts';
export type { ProfileSource } from './source.ts';
export {
  configurationNames,
  cacheConfiguration,
  enterpriseOf,
  readCachedConfiguration,
} from './enterprise-layers.ts';
export {
  enterpriseIn,
  validateProfile,
  isFatalIssue,
  isSetIn,
  loadProfile,
  profileIn,
  whyNoDirectory,
  type ProfileRequest,
  type ValidatedSource,
  type Validator,
} from './load.ts';
export { readProfileSummary, type ProfileSummary } from './profile-summary.ts';
export { pairDifferences, pairIssues } from './compare-pair.ts';
export { hostsToChange } from './hosts-to-change.ts';
export { homeDirectory, installPaths, projectDirectory } from './install-paths.ts';
export {
  fullProfileText,
  optionsManual,
  optionRows,
  optionsText,
  shortProfileText,
  withoutSecrets,
} from './print-options.ts';
export {
  networkSecrets,
  secretFaults,
  storePermissionWarnings,
  securityWarnings,
  type SecretFault,
} from './security-warnings.ts';
export { addressesIn } from './member.ts';
export { memberKey, ownMemberKey } from './member-key.ts';
export {
  isCollection,
  isSecret,
  pairMismatches,
  effectiveValuesOf,
  type EffectiveValues,
} from './pair-rules.ts';
export { LARGE_FILE_BYTES_MAX, readTextFile } from './text-file.ts';
export { counterpartOf, optionAt, settingsIn, type ProfileSetting } from './settings.ts';
export { applyChanges, type ProfileChange } from './write.ts';
export { isRecord, parseYaml, put, valueAt } from './parse-yaml.ts';
export { parseQueue } from './parse-queue.ts';
export { coerceValue } from './coerce.ts';
export { redactCredentials } from './redact.ts';
export { nearestKey } from './describe-option.ts';
export { profileKeys, profileKeysOf, profileOptions, type Profile, type ProfileKey } from './sections.ts';
export { version } from './version.ts';
export { SHORT_TIMEOUTS } from '../core/pair/options.ts';
export { withEditLock } from './edit-lock.ts';
export { environmentHeader, environmentPathsIn } from './environment-header.ts';
export { digestOf, isShared, leafChanges, leavesOf, type Leaf } from './leaves.ts';
export { allChanges, settingChanges, type SettingChange } from './setting-changes.ts';
export { nextRunning, profileOfSnapshot, snapshotOf, withKeys, type ProfileSnapshot } from './snapshot.ts';
export { writeLeaves, type LeavesByKey } from './write-leaves.ts';
export { RunningProfile, type ProfileListener } from './running-profile.ts';
export { generationFileOf } from './generation.ts';
export type { RetiredUse } from './retired.ts';
export { isTriggerKey } from './queue-alert.ts';
export { networkListenerKey } from './anonymous-access.ts';
