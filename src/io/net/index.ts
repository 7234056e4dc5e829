/**
 * Ports for clients: TCP sockets as byte streams, with TLS, WebSocket and a load balancer in front if the
 * profile says so.
 */
export { Interfaces } from './interfaces.ts';
export { tryPort } from './port-trial.ts';
export { AcceptLimits, type AcceptLimitsParts } from './accept-limits.ts';
export { Certificates, type CertificatesParts } from './tls/certificates.ts';
export { pemFile } from './tls/pem-file.ts';
export { SocketStream } from './socket-stream.ts';
export { ClientListener, type ClientListenerParts } from './client-listener.ts';
export {
  acceptFaults,
  arrivalFaults,
  NetFault,
  netFaults,
  type AcceptFaultCode,
  type ArrivalFaultCode,
  type NetFaultCode,
} from './faults.ts';
export {
  isSecured,
  isWebSocket,
  listenerOptions,
  openListeners,
  ownTls,
  tlsOptions,
  type ListenerKind,
  type ListenerPlace,
  type TlsOptions,
} from './options.ts';
export {
  PROXY_HEADER_BYTES_MAX,
  readProxyHeader,
  type Endpoint,
  type ProxyHeader,
} from './proxy/proxy-header.ts';
export { CONNECTIONS_MAX, OpenConnections, plainAddress } from './open-connections.ts';
export { sendTickleAcks, whyNoTickleAcks } from './tickle-ack.ts';
