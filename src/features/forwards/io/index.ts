/** Connections to other systems, to which messages are forwarded: MQTT brokers, PostgreSQL and HTTP services. */
export { encodeInTurnsOf } from './cpu-budget.ts';
export { readForwardTlsFiles } from './connect.ts';
export { credentialsFor } from './credentials.ts';
export { checkReachable, connectOnce, openForwarding } from './destinations.ts';
export { headersIn } from './http-login.ts';
export { MARKS_TABLE } from './postgres-destination.ts';
export { quoteIdentifier, quoteTableName } from './sql-table.ts';
