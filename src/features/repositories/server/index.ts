/** Repositories in a running server. */
export { openRepositories, updateRepositoryRole } from './open-repositories.ts';
