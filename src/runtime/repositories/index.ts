/**
 * File sync: synchronises directories between both servers.
 * Source: docs/REPOSITORIES.md.
 */
export { Repositories } from './repositories.ts';
export { RepositoryFileSync } from './repository.ts';
export { type RepositoryView, type RepositoryContext } from './surroundings.ts';
export { type RepositoryRole } from './turn.ts';
