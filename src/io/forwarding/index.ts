/** Connections to other systems, to which messages are forwarded: MQTT brokers, PostgreSQL and HTTP services. */
export { openForwarding, type ForwardingDeps } from './forwarding.ts';
export { MARKS_TABLE } from './sql-side.ts';
export { quoteIdentifier, quoteTableName } from './sql-table.ts';
