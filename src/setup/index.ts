/**
 * Sets up a new pair: turns a few answers into the files for both machines. The questions and instructions
 * are printed in `cli/`.
 */
export { accessIn, checkRoom, accessText, starFault, unknownNames, type NewUser } from './access-file.ts';
export { alike, type Alike } from './alike.ts';
export { answersFor, checkCarried, checkFloatingFree, type Person } from './answers.ts';
export { setupFaults, SetupFault } from './faults.ts';
export { refuseThere, writeNew, writeOver, writePrivate } from './files.ts';
export { floatingIn } from './floating.ts';
export { thisMachine } from './machine.ts';
export {
  carriedFrom,
  carriedText,
  clientHosts,
  filesFor,
  newPair,
  otherOf,
  type Foundation,
  type Folders,
  type PlannedFile,
  type ServerName,
} from './plan.ts';
export { checkPorts, freeOffset, listeningAt, PORT_OFFSET_MAX, portsAt } from './ports.ts';
export { renewedFiles } from './renewal.ts';
export { takenProfile, takeOver } from './mosquitto/index.ts';
export { FLAGS, questions, type Answers, type Flag, type Question } from './questions.ts';
export { WITNESS_FILE, witnessFile, witnessPairIn } from './witness-file.ts';
export { hasProfileVariables, newSecrets, witnessPairFrom, writeProfilesFrom } from './container.ts';
export { serviceUser } from './service-user.ts';
