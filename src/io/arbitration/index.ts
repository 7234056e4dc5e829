/**
 * The lock and the record on a real share: the keeper's process, the broker's side of it, and the gateway.
 * The broker's process itself never touches the share.
 * Source: PROTOCOL.md §1, §2 Write and Keeper, §4.1.
 */
export { isStartedAgain } from './frozen-server.ts';
export { addressesOf, TcpGateway, type TcpGatewaySettings } from './gateway.ts';
export { KeeperArbiter, keeperProgram } from './keeper-arbiter.ts';
export { type LockSettings } from './keeper-messages.ts';
export { DiskProbe } from './disk-probe.ts';
