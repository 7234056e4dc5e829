/** Where the web consoles of both servers are. */
import { hostname } from 'node:os';
import { parseHostAndPort, hostAndPortText, isLoopbackHost, type Profile } from '../../profile/index.ts';

/** Returns the address of a web console for a browser. `published`: its address from the profile, if any. */
export const webAddress = (host: string, port: number, published: string): string => {
  if (published !== '') return `https://${hostAndPortText(parseHostAndPort(published, port))}`;
  const name = host === '0.0.0.0' || host === '::' ? hostname() : host;
  return `${isLoopbackHost(host) ? 'http' : 'https'}://${name.includes(':') ? `[${name}]` : name}:${port}`;
};

/** Null if the other server has no web console. */
export const otherPageOf = ({ peer }: Profile): string | null =>
  peer.webPort === 0
    ? null
    : webAddress(peer.clientHost === '' ? peer.host : peer.clientHost, peer.webPort, peer.webAddress);
