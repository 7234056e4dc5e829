/**
 * The service registry: records which server has which service, for any number of servers. Each change includes
 * the row as it was read, so a server with an outdated row changes nothing. Rejects if the registry does not
 * respond in time. Then the change may or may not have been made.
 */
import type { Row } from '../core/services/index.ts';

export interface Registry {
  /**
   * Registers this server under its name. Returns null if successful. Otherwise another process uses the
   * name, and the result says so.
   */
  join(services: readonly string[]): Promise<string | null>;
  read(): Promise<ReadonlyMap<string, Row>>;
  /** Returns the new token, which is higher than all earlier ones; null if another server was faster. */
  take(service: string, seen: Row): Promise<number | null>;
  /** Returns false if this server does not have the service any more. */
  keep(service: string, token: number): Promise<boolean>;
  /** Releases the service after its program has stopped. */
  free(service: string, token: number): Promise<void>;
  close(): Promise<void>;
}
