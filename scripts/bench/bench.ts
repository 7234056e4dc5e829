/** The description of a benchmark: its question, its setup and its units. */
import type { Columns } from './report.ts';
import type { Session } from './session.ts';

export type Bench = Readonly<{
  name: string;
  question: string;
  setup: string;
  unit: string;
  columns: Columns;
  /** True if it starts the built servers. */
  needsBuild: boolean;
  /** True if it supports --against. */
  takesOthers: boolean;
  /** Default for --runs. */
  runs: number;
  /** Further options and their defaults. */
  options?: Readonly<Record<string, Readonly<{ default: string; text: string }>>>;
  run: (session: Session) => Promise<void>;
}>;
