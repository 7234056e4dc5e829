/** The options of repositories, and the rules between them. */
export { checkRepositories, checkSwaps } from './core/check.ts';
export {
  repositoriesOption,
  swapsOption,
  synchronisationOptions,
  type RepositoriesSettings,
  type RepositorySettings,
  type SwapsSettings,
  type SynchronisationOptions,
  type SyncKind,
} from './core/repository-options.ts';
