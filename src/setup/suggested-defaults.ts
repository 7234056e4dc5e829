/** Suggests the defaults for a further pair from a pair that the machine already has. */
import { dirname } from 'node:path';
import { SERVERS } from '../base/index.ts';
import { hostAndPortText, witnessAddress, type Profile } from '../profile/index.ts';
import type { Answers, Flag } from './questions.ts';

/** Returns the default for a question; undefined if the existing pair has none to offer. */
export type SuggestedDefaults = (
  flag: Flag,
  before: Answers,
  given: Readonly<Partial<Record<Flag, string>>>,
) => string | undefined;

/** `own`, `other`: the profiles of the existing pair's server on this machine, and of its other server. */
export function suggestDefaults(own: Profile, other: Profile): SuggestedDefaults {
  const [here, there] = [other.peer.host, own.peer.host];
  const clientHosts = new Map([own, other].map(({ peer }) => [peer.host, peer.clientHost || peer.host]));
  // This machine is always one of the two servers.
  const partnerOf = (host: string): string => (host === here ? there : here);
  const { lock, gateway, listeners } = own;
  const share = lock.kind === 'share' ? dirname(lock.file) : undefined;
  const witness = lock.kind === 'witness' ? hostAndPortText(witnessAddress(lock)) : undefined;
  return (flag, before, given) => {
    switch (flag) {
      case 'primary':
        if (given.secondary !== undefined) return partnerOf(given.secondary.trim().toLowerCase());
        return own.server === 'primary' ? here : there;
      case 'secondary':
        return partnerOf(before.primary);
      case 'on':
        return SERVERS.find((server) => before[server] === here);
      case 'clients': {
        const hosts = [clientHosts.get(before.primary), clientHosts.get(before.secondary)];
        return hosts.includes(undefined) ? undefined : hosts.join(' ');
      }
      case 'share':
        return given.share === undefined ? (share ?? witness) : undefined;
      case 'gateway': {
        const isSame = share === undefined ? before.witness === witness : before.share === share;
        // A witness is the gateway by default, and must stay so if it is moved.
        return isSame && hostAndPortText(gateway) !== witness ? hostAndPortText(gateway) : undefined;
      }
      case 'tls':
        return listeners.mqtts.enabled || listeners.wss.enabled ? 'yes' : 'no';
      default:
        return undefined;
    }
  };
}
