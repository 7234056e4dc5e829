/** The registry of services in a database. */
export {
  DATABASE_KINDS,
  DatabaseRegistry,
  registrySchemaSql,
  type DatabaseKind,
} from './database-registry.ts';
