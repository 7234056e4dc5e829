/** A built-in client that measures how a failover affects clients, and whether any acknowledged message is lost. */
export { DrillClient } from './drill-client.ts';
