/**
 * All statements of the specifications by citation, and the reasons for those that no test cites.
 * scripts/tidy/statements.ts checks them.
 */
import { notApplicable } from './not-applicable.ts';
import { citationOf, type Statement, type Version } from './statement.ts';
import { statements311 } from './statements-311.ts';
import { statements5 } from './statements-5.ts';
import { statementsAmqp } from './statements-amqp.ts';

/** Reasons by citation. */
export type Reasons = Readonly<Record<string, string>>;

export type StatementCoverage = Readonly<{
  statements: ReadonlyMap<string, Statement>;
  notApplicable: Reasons;
}>;

export const specifications: Readonly<Record<Version, readonly Statement[]>> = {
  '3.1.1': statements311,
  '5.0': statements5,
  AMQP: statementsAmqp,
};

const cited = (version: Version): [string, Statement][] =>
  specifications[version].map((statement) => [citationOf(version, statement), statement]);

export const coverage: StatementCoverage = {
  statements: new Map([...cited('3.1.1'), ...cited('5.0'), ...cited('AMQP')]),
  notApplicable,
};
