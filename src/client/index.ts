/** An MQTT 5 client that knows both servers and follows a failover, for `lockstep pub`, `sub` and `drill`. */
export {
  FailoverClient,
  type FailoverClientEvents,
  type ClientOptions,
  type OutgoingMessage,
} from './client.ts';
export { type ServerEndpoint } from './connection.ts';
