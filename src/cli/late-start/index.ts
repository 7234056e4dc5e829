/**
 * Lets a server or a witness wait for the addresses, names and mounts that its last start has used, because they may
 * come late at a boot. Source: docs/operate/recovery.md.
 */
export { missingResource, rememberResources } from './resources.ts';
export { serverStart, witnessStart } from './starts.ts';
export { waitingProcess, waitToStart } from './wait.ts';
