/**
 * Sets up a new pair: turns a few answers into the files for both machines. The questions and instructions
 * are printed in `cli/`.
 */
export {
  parseAccessFile,
  rabbitMqRecordIn,
  checkAccessLimits,
  checkMembers,
  type AccessFile,
  accessText,
  unknownNames,
  type NewUser,
} from './access-file.ts';
export { suggestDefaults, type SuggestedDefaults } from './suggested-defaults.ts';
export { answersError, collectAnswers, checkSeed, checkFloatingFree, type Prompter } from './answers.ts';
export { setupErrors, SetupError } from './errors.ts';
export { writeNewFiles, overwriteFiles, writePrivate } from './write-files.ts';
export { floatingIn } from './floating-address.ts';
export { thisMachine } from './machine.ts';
export {
  parseSeedFile,
  seedFileText,
  clientHosts,
  filesFor,
  newPair,
  type PairSeed,
  type PairDirectories,
} from './plan.ts';
export {
  checkPorts,
  chosenListeners,
  freeOffset,
  listeningAt,
  PORT_OFFSET_MAX,
  portsAt,
} from './free-ports.ts';
export { authorityFiles, expiryFor } from '../io/certificates/index.ts';
export {
  hasOutdatedCopy,
  keyElsewhereFile,
  newAuthorityFiles,
  presentChoices,
  renewedCertificateFiles,
  sendKeyFile,
} from './renew-certificates.ts';
export { planNewMachine, planReplacement, profilesOfReplacement } from './replacement.ts';
export { parseReplacementFile, replacementFileText, type Replacement } from './replacement-file.ts';
export type { ImportedBroker } from './imported.ts';
export { importedProfileText } from './imported-profile.ts';
export { importActiveMq } from './activemq/index.ts';
export { importMosquittoConf } from './mosquitto/index.ts';
export { importRabbitMq } from './rabbitmq/index.ts';
export { FLAGS, questions, type Answers, type Flag, type InitQuestion } from './questions.ts';
export { parsePasted, WITNESS_FILE, witnessFile, witnessPairIn } from './witness-file.ts';
export { hasProfileVariables, newSecrets, witnessPairFrom, writeProfilesFrom } from './container.ts';
export { serviceUser } from './service-user.ts';
export { choicesIn, KEY_TYPES, type CertificateChoices } from '../io/certificates/index.ts';
