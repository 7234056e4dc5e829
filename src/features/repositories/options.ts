/** The options of repositories, and the rules between them. */
export { checkRepositories, checkSwaps } from './core/check.ts';
export {
  repositoriesOption,
  swapsOption,
  synchronisationOptions,
  type RepositorySettings,
  type SynchronisationOptions,
  type SyncKind,
} from './core/repository-options.ts';
