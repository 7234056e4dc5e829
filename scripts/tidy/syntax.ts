/** Finds syntax that a part of src/ must not use, and for which oxlint has no rule. */
import * as ts from 'typescript/ast';
import { at, type Finding, type Project } from './project.ts';

const CORE = /^src\/(?:base\/|core\/|features\/[^/]+\/(?:core\/|options\.ts))/;
const RUNTIME = /^src\/(?:features\/[^/]+\/)?runtime\//;

type Rule = Readonly<{ files: readonly RegExp[]; matches: (node: ts.Node) => boolean; text: string }>;

const RULES: readonly Rule[] = [
  {
    files: [/^src\//],
    matches: (node) =>
      ts.isExportDeclaration(node) &&
      (node.exportClause === undefined || ts.isNamespaceExport(node.exportClause)),
    text: 'has `export *`; list the names',
  },
  {
    files: [CORE, RUNTIME],
    // With an argument, it does not read the clock.
    matches: (node) =>
      ts.isNewExpression(node) && node.expression.getText() === 'Date' && (node.arguments?.length ?? 0) === 0,
    text: 'reads the time with `new Date()`; use the Clock port',
  },
  {
    files: [CORE],
    matches: (node) => node.kind === ts.SyntaxKind.AsyncKeyword || ts.isAwaitExpression(node),
    text: 'waits in the core; return effects, and let the runtime execute them',
  },
];

export const restrictedSyntax = ({ sources }: Project): Finding[] =>
  sources.flatMap((source) => {
    const rules = RULES.filter(({ files }) => files.some((pattern) => pattern.test(source.path)));
    const findings: Finding[] = [];
    const visit = (node: ts.Node): void => {
      for (const { matches, text } of rules)
        if (matches(node)) findings.push(at(source, node.getStart(), text));
      node.forEachChild(visit);
    };
    if (rules.length > 0) visit(source.tree);
    return findings;
  });
