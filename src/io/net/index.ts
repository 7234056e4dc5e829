/**
 * Ports for clients: TCP sockets as byte streams, with TLS, WebSocket and a load balancer in front if the
 * profile says so.
 */
export { Interfaces } from './interfaces.ts';
export { probePort } from './port-probe.ts';
export { AcceptLimits, type AcceptLimitsDeps } from './accept-limits.ts';
export { Certificates, type CertificatesDeps } from './tls/certificates.ts';
export { pemFile } from './tls/pem-file.ts';
export { SocketStream } from './socket-stream.ts';
export { ClientListener, type ClientListenerDeps } from './client-listener.ts';
export {
  acceptErrors,
  handshakeErrors,
  NetError,
  netErrors,
  type AcceptErrorCode,
  type HandshakeErrorCode,
  type NetErrorCode,
} from './errors.ts';
export {
  isSecured,
  isWebSocket,
  listenerOptions,
  enabledListeners,
  ownTls,
  tlsOptions,
  type ListenerKind,
  type ListenerConfig,
  type TlsOptions,
} from './options.ts';
export {
  PROXY_HEADER_BYTES_MAX,
  readProxyHeader,
  type IpEndpoint,
  type ProxyHeader,
} from './proxy/proxy-header.ts';
export { CONNECTIONS_MAX, OpenConnections, plainAddress } from './open-connections.ts';
export { sendTickleAcks, whyNoTickleAcks } from './tickle-ack.ts';
