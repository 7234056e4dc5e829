/** Formats exchanges, bindings and the declaration of a queue for the terminal. */
import { argumentsText, countText, countWithNoun, shellQuote, visibleText } from '../../base/index.ts';
import { declarationText, exchangeNotes } from '../../core/verdict/index.ts';
import type { ResponseOf } from '../target-options.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import { tableLines } from '../terminal/table.ts';
import type { QueuesPage } from './queue-requests.ts';

export type ExchangeRow = ResponseOf<'GET /exchanges'>['exchanges'][number];
export type BindingRow = ResponseOf<'GET /bindings'>['bindings'][number];

const notesText = (row: ExchangeRow): string => visibleText(exchangeNotes(row).join('; '));

export const exchangeTable = (rows: readonly ExchangeRow[]): string[] =>
  tableLines([
    ['exchange', 'type', 'bindings'],
    ...rows.map(({ name, type, bindings }) => [quoteClientId(name), type, countText(bindings)]),
  ]).map((line, n) => {
    const row = rows[n - 1];
    return `${line}  ${row === undefined ? '' : notesText(row)}`.trimEnd();
  });

export const exchangeLines = (row: ExchangeRow): string[] => [
  `${quoteClientId(row.name)}  ${[row.type, countWithNoun(row.bindings, 'binding'), notesText(row)].filter(Boolean).join('; ')}`,
  ...(row.arguments.length === 0 ? [] : [`arguments    ${visibleText(argumentsText(row.arguments))}`]),
];

const termsText = ({ key, arguments: all }: BindingRow): string =>
  visibleText(`key ${shellQuote(key)}${all.length === 0 ? '' : `, ${argumentsText(all)}`}`);

export const targetLine = (binding: BindingRow): string =>
  `to ${binding.target.kind.padEnd(9)} ${quoteClientId(binding.target.name)}, ${termsText(binding)}`;

export const sourceLine = (binding: BindingRow): string =>
  `bound to     ${quoteClientId(binding.source)}, ${termsText(binding)}`;

export function declarationLines({ declaration, bound }: NonNullable<QueuesPage['details']>): string[] {
  const more = bound === undefined ? 0 : bound.total - bound.bindings.length;
  return [
    ...(declaration === undefined ? [] : [`declared     ${visibleText(declarationText(declaration))}`]),
    ...(bound?.bindings.map(sourceLine) ?? []),
    ...(more > 0 ? [`             and ${countWithNoun(more, 'more binding')}`] : []),
  ];
}
