/**
 * File sync: synchronises directories between both servers.
 * Source: docs/REPOSITORIES.md.
 */
export { Repositories } from './repositories.ts';
export { Repository } from './repository.ts';
export { type RepositoryView, type Surroundings } from './surroundings.ts';
export { type Role } from './turn.ts';
