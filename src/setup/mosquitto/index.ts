/**
 * Converts a Mosquitto broker to a pair: its users, rules, listeners and limits. Reports everything that has
 * no equivalent.
 */
export { importedProfileText } from './profiles.ts';
export { importMosquittoConf } from './mosquitto-import.ts';
