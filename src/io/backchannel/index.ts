/**
 * The backchannel over WebSocket: one authenticated connection between the two servers, whichever of them
 * could dial. It carries frames, and the runtime interprets them.
 */
export { ChannelError } from './errors.ts';
export { frameBytes, frameFrom } from './frame-codec.ts';
export { HttpPeerRpc } from './http-peer-rpc.ts';
export { WsChannel, type WsChannelDeps } from './ws-channel.ts';
export type { Generations } from './generation.ts';
export { paced } from './pacing.ts';
