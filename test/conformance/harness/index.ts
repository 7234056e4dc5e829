/**
 * The tools of the conformance tests: bytes (`v3`, `v5`, fields), and a server in memory whose packets are
 * all checked.
 */
export {
  binary,
  hex,
  packet,
  propertiesBytes,
  text,
  u16,
  u32,
  u8,
  variable,
  type Properties,
  type PropertyName,
  type PropertyValue,
} from './fields.ts';
export { expectDisconnect, expectRefusal } from './expect-close.ts';
export { checkPackets, valueIn, valuesIn, describePacket, type ReceivedPacket } from './packet-checker.ts';
export { v3, v5, type ConnectFields, type Packets, type PublishFields } from './packets.ts';
export { SpecViolation } from './reader.ts';
export { serve, type TestClient, type TestServer } from './server.ts';
