/**
 * File sync: synchronises directories between both servers.
 * Source: docs/features/repositories.md.
 */
export { Repositories } from './repositories.ts';
export { RepositoryFileSync } from './repository-file-sync.ts';
export { type RepositoryRole } from './role-task.ts';
