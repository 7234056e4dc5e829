/**
 * Profiles: the configuration of one server, a YAML file that operators edit. Each option is defined once, in
 * the directory whose code uses it. This directory collects the options, reads and checks profiles, and
 * prints options for profiles, the manual and `lockstep options`.
 */
export { endMsMax } from '../core/services/options.ts';
export { isLoopback, SHIPPED_SECRET } from './cross-key-rules.ts';
export { isSection } from './key-tree.ts';
export { openListeners } from '../io/net/options.ts';
export { clashesOf } from './clashes.ts';
export { drafted, hashOf, type Draft } from './draft.ts';
export { profileFaults, ProfileRefused, type ProfileFault } from './faults.ts';
export { addressFrom, addressText, hostFrom, type Address } from './host.ts';
export { lockSite, witnessAddress } from './lock.ts';
export { WITNESS_PORT } from './options.ts';
export { configurationNames, keepConfiguration, keptConfiguration, type Configuration } from './layers.ts';
export {
  enterpriseIn,
  examined,
  isRefused,
  isSetIn,
  loadProfile,
  profileIn,
  whyNoDirectory,
  type ProfileRequest,
} from './load.ts';
export { outlineOf, type Outline } from './outline.ts';
export { pairDifferences, pairDoubts, pairFaults, type Difference } from './pair.ts';
export { homeDirectory, places, projectDirectory } from './places.ts';
export { optionsManual, optionsText, profileText, shortProfileText } from './print.ts';
export { storeWeakness, weaknessesOf, type Weakness } from './weaknesses.ts';
export { addressesIn } from './member.ts';
export { memberKey, ownMemberKey } from './member-key.ts';
export { isManifold, misfits, sayingsOf, type Misfit, type Sayings } from './relations.ts';
export { LARGE_FILE_BYTES_MAX, textIn } from './text-file.ts';
export { counterpartOf, optionAt, settingsIn, type Setting } from './settings.ts';
export { changedText, type Change } from './write.ts';
export { isRecord, yamlIn } from './yaml-text.ts';
export { meantBy } from './meaning.ts';
export { withoutAccess } from './without-access.ts';
export { nearest } from './words.ts';
export { leaves, profileOptions, type Profile } from './keys.ts';
export { version } from './version.ts';
export { SHORT_TIMEOUTS } from '../core/pair/options.ts';
