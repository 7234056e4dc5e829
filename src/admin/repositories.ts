/** Defines the summary of a repository in a server's status. */
import type { RepositoryView } from '../runtime/repositories/index.ts';

export type RepositoryBrief = Pick<RepositoryView, 'name' | 'state' | 'text' | 'generation'>;

export const repositoryBrief = ({ name, state, text, generation }: RepositoryView): RepositoryBrief => ({
  name,
  state,
  text,
  generation,
});
