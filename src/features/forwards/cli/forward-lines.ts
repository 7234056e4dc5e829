/** Formats forwards and their messages that were set aside, one line each. */
import { dateText, pluralText, SERVERS, type ServerName } from '../../../base/index.ts';
import { forwardText } from '../../../core/verdict/index.ts';
import { quoteClientId, stripUnprintable } from '../../../cli/terminal/quote-client-id.ts';
import type { ResponseOf } from '../../../cli/target-options.ts';

export type ForwardsListing = ResponseOf<'GET /forwards'>;
export type ForwardRow = ForwardsListing['forwards'][number];
type DeadLetterRow = NonNullable<ForwardsListing['aside']>[number];

/** Null if a server is not responding, or runs a release without forwards. */
export function forwardLines(
  both: Readonly<Record<ServerName, ForwardsListing | null>>,
  now: number,
): string[] {
  const listings = Object.values(both).flatMap((listing) => listing ?? []);
  const names = [...new Set(listings.flatMap(({ forwards }) => forwards.map(({ name }) => name)))].sort();
  if (names.length === 0)
    return ['the profile has no forward that is enabled; docs/features/forwards.md shows how to add one'];
  const width = Math.max(...names.map(({ length }) => length));
  const rowIn = (listing: ForwardsListing | null | undefined, name: string): ForwardRow | null =>
    listing?.forwards.find((one) => one.name === name) ?? null;
  const active = listings.find(({ isServing }) => isServing);
  return names.map((name) => {
    const row = rowIn(active, name);
    const state =
      row !== null
        ? forwardText(row, now)
        : active === undefined
          ? 'no server is active'
          : 'missing in the profile of the active server';
    const unreachable = SERVERS.flatMap((server) => {
      const why = rowIn(both[server], name)?.unreachable ?? null;
      return why === null ? [] : [`; the ${server} could not take over this forward: ${why}`];
    });
    return stripUnprintable(`${name.padEnd(width)}  ${state}${unreachable.join('')}`);
  });
}

export const deadLetterLine = ({ at, topic, jms, why, payload, bytes, isHidden }: DeadLetterRow): string => {
  // The last character may be cut.
  const isText = !payload.slice(0, -1).includes('\ufffd');
  const content = isText ? quoteClientId(payload) : `${pluralText(bytes, 'byte')} of binary data`;
  const shown = isHidden
    ? `${pluralText(bytes, 'byte')}; your role sees no reason or body`
    : `${stripUnprintable(why)}  ${content}`;
  return `${dateText(at)}  ${quoteClientId(jms?.messageId ?? jms?.type ?? topic)}  ${shown}`;
};
