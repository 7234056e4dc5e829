/** Combines a profile and the parts of `io` into a running server. */
export { examineWithoutServer } from './doctor/index.ts';
export { validateStart } from './settings/start-check.ts';
export type { Endpoints, ServerClient } from './api/endpoints.ts';
export { ProfileThread } from './settings/profile-thread.ts';
export { editStoppedPair } from './settings/stopped-pair.ts';
export type { InitialPageRenderer } from './web/static-files.ts';
export { runServer, type RunningServer } from './server.ts';
export { upgradeStageOf } from '../io/store/index.ts';
export { clearServer } from './clear-server.ts';
export { newSecretIssues } from './settings/new-secrets.ts';
export { secretLeaves } from './settings/secret-steps.ts';
