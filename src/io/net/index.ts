/**
 * Ports for clients: TCP sockets as byte streams, with TLS, WebSocket and a load balancer in front if the
 * profile says so.
 */
export { Interfaces } from './interfaces.ts';
export { probePort } from './port-probe.ts';
export { AcceptLimits } from './accept-limits.ts';
export { Certificates, shownFor, type Validity } from './tls/certificates.ts';
export { hasName, identityOf, nameOf, type CertificateList } from './tls/chain.ts';
export { pemFile } from './tls/pem-file.ts';
export { certificateNameIn, missesPath, tlsObstacleOf, type TlsObstacle } from './next-handshake.ts';
export { SocketStream } from './socket-stream.ts';
export { onUpgrade } from './web-socket/upgrade.ts';
export { ClientListener } from './client-listener.ts';
export { NetError, netErrors } from './errors.ts';
export {
  hasJmsListener,
  isWebSocket,
  enabledListeners,
  ownTls,
  type ListenerConfig,
  type TlsOptions,
} from './options.ts';
export { PROXY_HEADER_BYTES_MAX, readProxyHeader, type ProxyHeader } from './proxy/proxy-header.ts';
export { CONNECTIONS_MAX, OpenConnections, plainAddress } from './open-connections.ts';
export { sendTickleAcks, whyNoTickleAcks } from './tickle-ack.ts';
export { certificatesOf } from './tls/listener-certificates.ts';
export { TlsFileError } from './errors.ts';
