/** An MQTT 5 client that knows both servers and follows a failover, for `lockstep pub`, `sub` and `drill`. */
export { FailoverClient, type ClientEvents, type ClientOptions, type Outgoing } from './client.ts';
export { type Endpoint } from './connection.ts';
export { ClientFault } from './faults.ts';
