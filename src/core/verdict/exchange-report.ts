/** Words exchanges, declarations and routes, for the terminal and the web console. */
import { argumentsText, countWithNoun, isDefaultExchange, type QueueDeclaration } from '../../base/index.ts';

type Terms = Readonly<
  Record<'isDurable' | 'isAutoDelete' | 'isInternal' | 'isPredefined', boolean> & {
    name: string;
    alternate: string | null;
  }
>;

export const exchangeNotes = (exchange: Terms): string[] => [
  ...(exchange.isPredefined ? ['predefined'] : []),
  ...(isDefaultExchange(exchange.name) ? ['its keys are the names of queues'] : []),
  ...(exchange.isDurable ? [] : ['transient']),
  ...(exchange.isAutoDelete ? ['auto-delete'] : []),
  ...(exchange.isInternal ? ['internal'] : []),
  ...(exchange.alternate === null ? [] : [`alternate exchange ${exchange.alternate}`]),
];

export const declarationText = ({ isDurable, isAutoDelete, arguments: all }: QueueDeclaration): string =>
  [
    isDurable ? 'durable' : 'transient',
    ...(isAutoDelete ? ['auto-delete'] : []),
    all.length === 0 ? 'no arguments' : argumentsText(all),
  ].join(', ');

export const routeText = ({
  count,
  readsHeaders,
}: Readonly<{ count: number; readsHeaders: boolean }>): string =>
  `A message with this key${readsHeaders ? ' and these headers' : ''} would reach ${count === 0 ? 'no queue' : countWithNoun(count, 'queue')}.`;
