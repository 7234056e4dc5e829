/** Defines the errors of the backchannel. They contain only addresses and names, never a secret or a message. */
import { LAST_RELEASE, CodedError } from '../../base/index.ts';

export const channelErrors = {
  LS_CHANNEL_PORT: (hostPort: string, why: string) =>
    `the backchannel can't listen on ${hostPort}: ${why}. Stop the program that uses this port, or change backchannel.port or backchannel.host`,
  LS_CHANNEL_SECRET: (peer: string) =>
    `${peer} was refused, because it does not know this pair's secret. Set the same pair.secret in both profiles`,
  LS_CHANNEL_PAIR_NAME: (peer: string) =>
    `${peer} belongs to another pair. Set the same pair.name in both profiles, or correct peer.host and peer.port`,
  LS_CHANNEL_SAME_SERVER: (peer: string, server: string) =>
    `${peer} is the ${server}, and so is this server. Set server: primary in one profile and server: secondary in the other`,
  LS_CHANNEL_SELF: (peer: string) =>
    `this server has connected to itself at ${peer}. Set peer.host and peer.port to the other server's backchannel`,
  LS_CHANNEL_VERSION: (peer: string) =>
    `${peer} runs a release that can't form a pair with this one. Upgrade both servers to ${LAST_RELEASE} first, or stop both and start both with this release (docs/operate/upgrade.md)`,
  LS_CHANNEL_TLS: (peer: string) =>
    `this server and ${peer} can't connect, because one of them requires encryption (backchannel.tls: required) and the other has turned it off. Set backchannel.tls: required on both`,
  LS_CHANNEL_REPLACED: (peer: string, server: string) =>
    `${peer} refuses this machine, because another one has replaced it as the ${server}. Stop this server and keep it off (docs/operate/replace.md)`,
  LS_CHANNEL_OLD_MACHINE: (peer: string, generation: number) =>
    `${peer} was refused, because that machine has been replaced. Switch it off. This server accepts only the machine of generation ${generation} (docs/operate/replace.md)`,
  LS_CHANNEL_STRANGER: (peer: string, did: string) =>
    `${peer} connected to the backchannel and ${did}, so it was disconnected. Keep other programs away from this port`,
  LS_CHANNEL_NOT_LOCKSTEP: (peer: string) =>
    `the program at ${peer} is not a Lockstep backchannel. Correct peer.host and peer.port`,
  LS_CHANNEL_PEER_ADDRESS: (host: string) =>
    `the host name ${host} can't be resolved. Correct peer.host, or check the name service`,
  LS_CHANNEL_FRAME: (why: string) =>
    `the connection was closed, because the other server sent a frame that can't be read (${why}). Run the same release of Lockstep on both servers`,
  LS_CHANNEL_FRAME_SIZE: (bytes: number, max: number) =>
    `the connection was closed, because a frame has ${bytes} bytes and the backchannel allows only ${max}. Send smaller messages`,
} as const;

export type ChannelErrorCode = keyof typeof channelErrors;

/** The backchannel could not be opened. */
export class ChannelError extends CodedError<ChannelErrorCode> {
  override name = 'ChannelError';
}
