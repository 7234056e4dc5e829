/** Links to the details of one item of a page, such as `#queues/orders`, and reads the item's name from the address. */
import type { JSX } from 'preact';
import { visibleText } from '../base/index.ts';
import { NameText } from './components/index.ts';
import { shortText } from './format.ts';
import type { PageName } from './menu.ts';
import { route } from './state.ts';

export const itemAddress = (page: PageName, name: string): string => `#${page}/${encodeURIComponent(name)}`;

/** Comes before the ID in the address of an AMQP client, because an MQTT client may have the same one. */
export const AMQP = '/amqp/';

/** The route of the list with the busiest clients first. No encoded client ID starts with a slash. */
export const BUSIEST_CLIENTS = 'clients//busiest';

export const clientAddress = ({
  clientId,
  protocol,
}: Readonly<{ clientId: string; protocol?: string | undefined }>): string =>
  `#clients/${(protocol ?? 'mqtt') === 'mqtt' ? '' : AMQP}${encodeURIComponent(clientId)}`;

/** Returns null if the address names only the page. */
export function openItem(): string | null {
  const [, text] = /^[^/]+\/(.+)$/.exec(route.value) ?? [];
  if (text === undefined) return null;
  try {
    return decodeURIComponent(text);
  } catch {
    // The address was typed by hand, with a `%` that is part of the name.
    return text;
  }
}

/** Cuts a long name, and shows invisible characters as escapes. */
export const nameText = (name: string): string => visibleText(shortText(name));

export const ItemLink = ({ page, name }: Readonly<{ page: PageName; name: string }>): JSX.Element => (
  <a href={itemAddress(page, name)} onClick={() => scrollTo(0, 0)}>
    <NameText name={name} />
  </a>
);
