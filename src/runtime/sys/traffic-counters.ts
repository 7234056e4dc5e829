/** Counts the traffic that has gone through this process since it started. */
export class TrafficCounters {
  /** Connections that were opened, even without a CONNECT. */
  sockets = 0;
  /** CONNECT packets that were accepted. */
  connects = 0;
  /** MQTT packets and their bytes. */
  packetsIn = 0;
  packetsOut = 0;
  bytesIn = 0;
  bytesOut = 0;
  /** Messages received from clients and sent to them, and the size of their payloads. */
  messagesIn = 0;
  messagesOut = 0;
  payloadIn = 0;
  payloadOut = 0;
  /** Messages that were not admitted, and that their senders don't keep. */
  discarded = 0;
  /** Messages that were accepted and not stored again, because their IDs were known. */
  duplicates = 0;
  /** Messages for an exchange that have reached no queue. */
  unrouted = 0;
  /** Messages that OpenWire clients have rejected because they had them before. */
  repeats = 0;
}
