/** Defines the summary of a repository in a server's status. */
import type { RepositoryView } from '../features/repositories/runtime/index.ts';

export type RepositorySummary = Pick<RepositoryView, 'name' | 'state' | 'text' | 'generation'>;

export const repositorySummary = ({ name, state, text, generation }: RepositoryView): RepositorySummary => ({
  name,
  state,
  text,
  generation,
});
