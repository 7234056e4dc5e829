/** Defines an open problem. Source: docs/operate/problems.md. */
import type { PROBLEM_AREAS, PROBLEM_SEVERITIES, ServerName } from '../../base/index.ts';

export type Problem = Readonly<{
  /** Unique in the list, for example `Queue orders`. */
  subject: string;
  area: (typeof PROBLEM_AREAS)[number];
  /** Of the queue, forward, service, address or repository; otherwise empty. */
  name: string;
  /** Null unless only this server knows of the problem. */
  server: ServerName | null;
  severity: (typeof PROBLEM_SEVERITIES)[number];
  since: number;
  text: string;
  todo: string;
  /** The command that shows more or takes the next step. Empty if `todo` names it. */
  command: string;
  holdsMessages: boolean;
}>;

/** A problem as its source describes it. `text` and `todo` need not be sentences yet. */
export type FoundProblem = Pick<Problem, 'subject' | 'area' | 'text' | 'todo'> &
  Partial<Problem> &
  Readonly<{
    /** All its facts in one line, for the advice. Default: `text`. */
    detail?: string;
    /** `status --nagios` warns of it. */
    isUrgent?: boolean;
  }>;
