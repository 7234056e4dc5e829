/** Finds the listeners that other machines can reach, for which a profile must say whether clients need a login. */
import { enabledListeners, type ListenerSettings } from '../io/net/options.ts';
import { profileErrors, type ProfileIssue } from './errors.ts';
import { isLoopbackHost } from './host.ts';
import { profileIssue } from './issue.ts';
import { valueAt } from './parse-yaml.ts';
import { parsed } from './section-checks.ts';
import type { ProfileSource } from './source.ts';

/** Returns the key that opens the first such listener; null if there is none. A load balancer brings other machines to loopback. */
export function networkListenerKey(listeners: ListenerSettings): string | null {
  for (const { name, host, proxyProtocol } of enabledListeners(listeners)) {
    if (!isLoopbackHost(host)) return `listeners.${name}.host`;
    if (proxyProtocol !== 'off') return `listeners.${name}.proxyProtocol`;
  }
  return null;
}

/** With the default, such a server would start and turn away the anonymous devices that the last release accepts. */
export function anonymousIssues(source: ProfileSource): ProfileIssue[] {
  if (!source.isReadable || valueAt(source.values, ['access', 'anonymous']) !== undefined) return [];
  const listeners = parsed(source, ['listeners'])?.listeners;
  const key = listeners === undefined ? null : networkListenerKey(listeners);
  if (key === null) return [];
  const [where, text] = [source.where(key.split('.'), 'value'), profileErrors.LS_PROFILE_ANONYMOUS(key)];
  return [profileIssue(where, 'LS_PROFILE_ANONYMOUS', text, 'access.anonymous')];
}
