/** Lists things to try once `lockstep pair` has started both servers, with the addresses of this pair. */
import { basename } from 'node:path';
import { JMS_PROTOCOLS, LISTENER_KINDS, PROTOCOLS, type JmsProtocol } from '../../base/index.ts';
import { hostAndPortText, installPaths, type Profile } from '../../profile/index.ts';
import { platform } from '../../io/platform/index.ts';
import { commandText } from './command-prefix.ts';

export type PairFacts = Readonly<{
  name: string;
  /** A link that signs in to the web console; null if there is none. */
  page: string | null;
  /** The process ID of the active server. */
  pid: number;
  /** Those of both servers. */
  profiles: readonly Profile[];
}>;

export function pairHints(active: Profile, { name, pid, page, profiles }: PairFacts): string[] {
  const { server, kind, listeners, peer } = active;
  const typed = (command: string): string => commandText(command, { profile: name, kind });
  const ports = listeners.mqtt.enabled
    ? ` and accepts MQTT clients on port ${listeners.mqtt.port}. The standby will use port ${peer.clientPort}`
    : ', and the other server is the standby';
  const urlLines = (protocol: JmsProtocol): string[] => {
    const { title, page: manual, failoverUrl } = PROTOCOLS[protocol];
    const urls = profiles.map(
      (profile) => `${LISTENER_KINDS[protocol].scheme}://${hostAndPortText(profile.listeners[protocol])}`,
    );
    return [
      `  ${title.padEnd(14)} ${failoverUrl(urls)}`,
      `                 ${manual} explains it, and links to a program to try.`,
    ];
  };
  return [
    '',
    `The pair is running. ${server} is active${ports}.`,
    `To see a failover, run each of these in a terminal of its own${installPaths.isUnpacked ? `, in ${installPaths.program}` : ''}:`,
    `  receive        ${typed("sub 'try/#'")}`,
    `  send           ${typed("pub try/it 'hello {n}' --every 1s")}`,
    `  kill a server  kill -9 ${pid}`,
    'The other server takes over, both clients follow it, and no message is missing. Also try:',
    `  status         ${typed('status')}`,
    `  make a queue   ${typed('queue create orders')}`,
    `  switch over    ${typed('switchover')}`,
    ...JMS_PROTOCOLS.filter((protocol) => listeners[protocol].enabled).flatMap(urlLines),
    ...(page === null
      ? []
      : [
          `  web console    ${page}`,
          `                 The link works once. For another: ${typed('web')}`,
          ...(installPaths.isCheckout && basename(name) === name
            ? [
                `                 Its Settings page saves to profiles/${name}. To undo that: git restore profiles/${name}`,
              ]
            : []),
        ]),
    ...(platform.caveat === null ? [] : [`${platform.caveat}.`]),
    'Press Ctrl-C here to stop both.',
    '',
  ];
}
