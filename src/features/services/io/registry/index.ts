/** The registry of services in a database, and connections to PostgreSQL. */
export {
  DATABASE_KINDS,
  DatabaseRegistry,
  registrySchemaSql,
  type DatabaseKind,
  type DatabaseSettings,
} from './database-registry.ts';
export { postgresClient, type PostgresClient, type TlsFiles } from '../../../../io/postgres/postgres-client.ts';
