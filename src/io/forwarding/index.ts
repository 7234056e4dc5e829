/** Connections to other systems, to which messages are forwarded: MQTT brokers, PostgreSQL and HTTP services. */
export { openForwarding, type ForwardingParts } from './forwarding.ts';
export { MARKS_TABLE } from './sql-side.ts';
export { quoted, quotedTable } from './sql-table.ts';
