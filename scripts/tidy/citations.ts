/**
 * Finds which tests cite which statements of the specifications. `MQTT-3.1.2-24` is from 3.1.1,
 * `MQTT5-3.1.2-22` from 5.0, and `AMQP-2.6.7-1` from AMQP 1.0.
 * Only titles count, and only of tests that run and must pass. If a title is built
 * from a table, strings in the table that contain only citations count too.
 */
import * as ts from 'typescript/ast';
import type { Source } from './project.ts';

type Citation = Readonly<{ citation: string; file: string }>;

/** A complete number, or its beginning: `MQTT-4.3.2` is a clause, not a statement. */
export const CITATION = /\b(?:MQTT5?|AMQP)-\d+(?:\.\d+)*(?:-\d+)?\b/g;
const ONLY_CITATIONS = /^(?:(?:MQTT5?|AMQP)-[\d.]+-\d+(?:, |$))+$/;

/** Sorted by file. */
export const citationsIn = (sources: readonly Source[]): readonly Citation[] =>
  sources
    .filter(({ path, text }) => path.startsWith('test/') && text.search(CITATION) !== -1)
    .flatMap(citationsOf);

function citationsOf({ path, tree }: Source): Citation[] {
  const titles: string[] = [];
  const inTables: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteralLikeNode(node) && ONLY_CITATIONS.test(node.text))
      inTables.push(...(node.text.match(CITATION) ?? []));
    const title = titleOf(node);
    if (title !== null) titles.push(title);
    node.forEachChild(visit);
  };
  visit(tree);
  const inTitles = titles.flatMap((title) => title.match(CITATION) ?? []);
  const hasBuiltTitle = titles.some((title) => /…|%s/.test(title));
  return [...inTitles, ...(hasBuiltTitle ? inTables : [])].map((citation) => ({ citation, file: path }));
}

/** Matches `test('…')` and `test.each(…)('…')`, but not tests that are skipped or expected to fail. */
function titleOf(node: ts.Node): string | null {
  const [first] = ts.isCallExpression(node) ? node.arguments : [];
  if (!ts.isCallExpression(node) || first === undefined) return null;
  const callee = node.expression.getText();
  if (!/^(test|it)\b/.test(callee) || /^(test|it)\.(fails|skip|todo)\b/.test(callee)) return null;
  if (ts.isStringLiteralLikeNode(first)) return first.text;
  if (!ts.isTemplateExpression(first)) return null;
  return [first.head.text, ...first.templateSpans.map(({ literal }) => literal.text)].join('…');
}
