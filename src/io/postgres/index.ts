/** Connections to PostgreSQL, for forwards and for the registry of services. */
export { type TlsFiles, postgresClient, type PostgresClient } from './postgres-client.ts';
