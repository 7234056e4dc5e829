/** Reports each element and attribute that the import has not used. */
import type { Guard } from './authorization.ts';
import type { ImportContext } from './context.ts';
import type { Element } from './element.ts';
import { ATTRIBUTES, BEANS, ELEMENTS, rowFor, WRAPPERS } from './known-settings.ts';
import { LOGIN_PLUGINS } from './logins.ts';
import { SETTING_PLUGINS } from './plugins.ts';

const TRANSLATED_PLUGINS = new Set([
  ...LOGIN_PLUGINS,
  ...SETTING_PLUGINS,
  'authorizationPlugin',
  'discardingDLQBrokerPlugin',
]);

/** Returns the elements that could keep clients out in a way that the import does not know. */
export function unknownGuards({ broker }: ImportContext): Guard[] {
  const plugins = broker
    .all('plugins', '*')
    .filter(({ name }) => !TRANSLATED_PLUGINS.has(name) && rowFor(ELEMENTS, name) === undefined);
  // Spring's own `property` and an XInclude can hold plugins.
  const hidden = broker.children.filter(
    (one) => one.name === 'include' || (one.name === 'property' && one.peek('name') === 'plugins'),
  );
  const filters = broker
    .descendants()
    .filter(({ name }) => name === 'messageAuthorizationPolicy' || name === 'clientIdFilterDispatchPolicy');
  const referring = [broker, ...broker.descendants()].flatMap((element) =>
    ['messageAuthorizationPolicy', 'plugins'].flatMap((attribute) =>
      element.peek(attribute) === undefined ? [] : [{ element, attribute }],
    ),
  );
  return [...[...plugins, ...hidden, ...filters].map((element) => ({ element })), ...referring];
}

export function accountForRest(element: Element): void {
  if (element.state === 'open' && !WRAPPERS.has(element.name)) closeElement(element);
  if (element.state === 'closed') return;
  for (const name of element.unreadAttributes()) {
    const value = element.peek(name)?.trim().toLowerCase() ?? '';
    const forValue = rowFor(ATTRIBUTES, `${name}=${value}`);
    const row = forValue ?? rowFor(ATTRIBUTES, name);
    if (row === undefined)
      element.note(
        'unknown',
        name,
        `this attribute of ${element.name} has no equivalent. Check whether your programs depend on it`,
      );
    else if (forValue === undefined && /^(?:false|0|-1)$/.test(value))
      element.note('unneeded', name, 'it is off');
    else element.note(row[0], name, row[2]);
  }
  for (const child of element.children) accountForRest(child);
}

function closeElement(element: Element): void {
  const row = rowFor(ELEMENTS, element.name);
  const type = element.peek('class');
  const bean = BEANS.find(([name]) => name.test(type ?? ''));
  if (row !== undefined) element.close(row[0], row[2]);
  else if (bean !== undefined) element.close('unneeded', bean[1]);
  else
    element.close(
      'unknown',
      `${type ?? 'this element'} has no equivalent. Check whether your programs depend on it`,
    );
}
