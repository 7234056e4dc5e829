/** Defines the errors of client ports, new connections and certificates. */
import { CodedError } from '../../base/index.ts';

/** Reason and remedy are separate, because `status` shows them separately. */
export const portInUseText = (hostPort: string, key: string) => ({
  why: `the client port ${hostPort} is already in use by another program or another server on this machine`,
  remedy: `stop that program, or change ${key}.port`,
});

export const addressGoneText = (hostPort: string, key: string) => ({
  why: `the client port ${hostPort} can't be opened, because this machine no longer has that address`,
  remedy: `restore the address, or change ${key}.host`,
});

export const netErrors = {
  LS_PORT_BUSY: (hostPort: string, key: string) => {
    const { why, remedy } = portInUseText(hostPort, key);
    return `${why}; ${remedy}`;
  },
  LS_PORT_DENIED: (hostPort: string, key: string) =>
    `this user has no permission to open the client port ${hostPort}. Set ${key}.port above 1023, or give the user this permission`,
  LS_PORT_ADDRESS: (hostPort: string, key: string) =>
    `the client port ${hostPort} can't be opened, because this machine does not have that address. Correct ${key}.host`,
  LS_PORT_FAILED: (hostPort: string, key: string, why: string) =>
    `the client port ${hostPort} (${key}) can't be opened: ${why}`,
  LS_TLS_FILE: (key: string, file: string, why: string) =>
    `${key}: ${file} can't be used: ${why}. Correct the file or the profile`,
  LS_TLS_TIME: (key: string, file: string, why: string) =>
    `${key}: clients will refuse the certificate in ${file}, because it ${why}. Replace it, then run lockstep reload`,
  LS_TLS_CHAIN: (key: string, file: string, why: string) => `${key}: ${file} ${why}`,
  LS_TLS_NOT_USED: () => 'there are no certificates to reload, because no TLS listener is enabled',
} as const;

/** What a client or its load balancer did wrong before MQTT or AMQP began. Each error closes that connection only. */
export const handshakeErrors = {
  LS_PROXY_HEADER: (key: string, why: string) =>
    `was disconnected, because it sent no valid PROXY header (${why}) and ${key}.proxyProtocol is required. Enable PROXY protocol in the load balancer, and make sure that only the load balancer can reach this port`,
  LS_PROXY_UNEXPECTED: (key: string) =>
    `was disconnected, because it sent a PROXY header and ${key}.proxyProtocol is off. Set it to required, or disable the header in the load balancer`,
  LS_TLS_HANDSHAKE: (key: string, why: string) => `failed the TLS handshake at ${key}: ${why}`,
  LS_TLS_CLIENT_CERTIFICATE: (key: string, why: string) =>
    `was disconnected at ${key}, because it ${why}. Check tls.clientCertificates and tls.clientCaFile`,
  LS_WEBSOCKET: (key: string, why: string, protocol = 'mqtt') =>
    `violated ${protocol.toUpperCase()} over WebSocket at ${key}: ${why}`,
  LS_ARRIVAL_TIMEOUT: (key: string, ms: number) =>
    `was disconnected, because it did not complete PROXY header, TLS and WebSocket at ${key} within ${ms} ms (mqtt.connectTimeout)`,
} as const;

/** Why a connection was reset as soon as it was accepted. */
export const acceptErrors = {
  LS_CONNECTIONS_MAX: (max: number) =>
    `was refused, because ${max} connections are open (mqtt.connectionsMax). Look for clients that open more than they need, or raise the limit`,
  LS_OPEN_FILES: (max: number) =>
    `was refused, because this process may have only ${max} open files and connections (ulimit -n) and reserves the last of them for itself. Raise that limit, then restart the server`,
  LS_CONNECTION_RATE: (max: number) =>
    `was refused, because its address opens more than ${max} connections a second (mqtt.connectionRateMax), and too many of them are waiting. Look for a client that connects repeatedly, or raise the limit`,
} as const;

export type NetErrorCode = keyof typeof netErrors;
export type HandshakeErrorCode = keyof typeof handshakeErrors;
export type AcceptErrorCode = keyof typeof acceptErrors;

/** A listener could not be opened, or a certificate could not be used. */
export class NetError extends CodedError<NetErrorCode> {
  override name = 'NetError';
}

export class TlsFileError extends NetError {
  /** The key of the profile that names the file. */
  readonly key: string;

  constructor(key: string, file: string, why: string) {
    super('LS_TLS_FILE', netErrors.LS_TLS_FILE(key, file, why));
    this.key = key;
  }
}

/** Converts a system error from opening a port to a `NetError`. `key`: the listener's key in the profile. */
export function listenError(hostPort: string, key: string, error: NodeJS.ErrnoException): NetError {
  switch (error.code) {
    case 'EADDRINUSE':
      return new NetError('LS_PORT_BUSY', netErrors.LS_PORT_BUSY(hostPort, key));
    case 'EACCES':
    case 'EPERM':
      return new NetError('LS_PORT_DENIED', netErrors.LS_PORT_DENIED(hostPort, key));
    case 'EADDRNOTAVAIL':
    case 'EAFNOSUPPORT':
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return new NetError('LS_PORT_ADDRESS', netErrors.LS_PORT_ADDRESS(hostPort, key));
    default:
      return new NetError('LS_PORT_FAILED', netErrors.LS_PORT_FAILED(hostPort, key, error.message));
  }
}
