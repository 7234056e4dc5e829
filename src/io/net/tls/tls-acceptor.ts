/**
 * Accepts TLS connections: runs the handshake, and checks the client's certificate. Each reading of the
 * certificates gets its own TLS server. Existing connections therefore keep theirs, and nothing from an
 * earlier reading, such as a session ticket, opens a new one.
 * Source: MQTT 5.0 §5.4.3 (client certificates).
 */
import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { protocolOpenedBy, PROTOCOLS, type ProtocolName } from '../../../base/index.ts';
import { beginsWithProxyHeader } from '../proxy/proxy-header.ts';
import { connectionKey } from '../../tls-port/index.ts';
import { whyHandshakeFailed } from './handshake-failure.ts';
import { contextFor, type Certificates, type CertificateSet } from './certificates.ts';
import { HandshakeLimiter } from './handshake-limiter.ts';

const plainText = (protocol: ProtocolName): string =>
  `it uses ${PROTOCOLS[protocol].title} without TLS. Turn on TLS in the client, or connect it to the port of listeners.${protocol}`;

export type TlsEvents = Readonly<{
  /** `certificateName`: the verified certificate's common name, or its whole subject. */
  accepted: (secured: TLSSocket, certificateName: string | null) => void;
  /** The connection starts with a load balancer's header instead. It is still open. */
  proxied: () => void;
  /** The handshake failed, and the connection is being closed. */
  failed: (why: string) => void;
  /** The client's certificate was not accepted. The connection is still open. */
  untrusted: (why: string) => void;
}>;

const namesAskedFor = new WeakMap<Socket, string>();

export class TlsAcceptor {
  readonly #certificates: Certificates;
  readonly #nameOf: (secured: TLSSocket) => string | null;
  #handshakeMs: number;
  readonly #limiter = new HandshakeLimiter();
  #server: Readonly<{ of: CertificateSet; server: Server }> | null = null;
  /**
   * Handshakes in progress, by the addresses and ports of both ends, because a TLS server does not report
   * which socket it was given.
   */
  readonly #pending = new Map<string, TlsEvents>();

  constructor(certificates: Certificates, handshakeMs: number, namesBySubject = false) {
    this.#certificates = certificates;
    this.#nameOf = (secured) => certificateNameOf(secured, namesBySubject);
    this.#handshakeMs = handshakeMs;
  }

  /** Applies to handshakes that begin later. */
  setHandshakeTimeout(ms: number): void {
    if (ms !== this.#handshakeMs) this.#server = null;
    this.#handshakeMs = ms;
  }

  accept(socket: Socket, events: TlsEvents): void {
    // Nothing is spent on clients that send nothing, and many clients don't all get their handshakes in the same turn.
    socket.once('readable', () => {
      const first = socket.read() as Buffer | null; // no encoding is set
      if (first === null) return void socket.destroy();
      if (beginsWithProxyHeader(first)) return events.proxied();
      socket.unshift(first);
      const plain = protocolOpenedBy(first);
      const handlers =
        plain === undefined ? events : { ...events, failed: () => events.failed(plainText(plain)) };
      this.#limiter.enqueue(() => this.#begin(socket, handlers));
    });
  }

  #begin(socket: Socket, events: TlsEvents): void {
    if (socket.destroyed) return;
    const key = connectionKey(socket);
    this.#pending.set(key, events);
    socket.once('close', () => {
      if (this.#pending.get(key) === events) this.#pending.delete(key);
    });
    // Passes the socket to a TLS server that does not listen. Source: Node's manual, tls.Server, event `connection`.
    this.#currentServer().emit('connection', socket);
  }

  #currentServer(): Server {
    const { current } = this.#certificates;
    if (this.#server?.of !== current) this.#server = { of: current, server: this.#serverFor(current) };
    return this.#server.server;
  }

  #serverFor(set: CertificateSet): Server {
    const server = createServer({
      ...set.usual,
      SNICallback(this: TLSSocket, host, chosen) {
        namesAskedFor.set(this, host);
        // A socket keeps the addresses that were read, even after a reset.
        connectionKey(this);
        chosen(null, contextFor(set, host) ?? undefined);
      },
      requestCert: this.#certificates.options.clientCertificates !== 'none',
      // The certificate is checked below, where the client's name is still available for the message.
      rejectUnauthorized: false,
      handshakeTimeout: this.#handshakeMs,
      secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
    });
    server.on('secureConnection', (secured) => {
      const events = this.#take(secured);
      // Without addresses, the connection is already gone.
      if (events === null) return void secured.destroy();
      // The next owner of the socket does not listen for errors yet.
      secured.on('error', () => undefined);
      const error = this.#certificateErrorOf(secured);
      if (error === null) events.accepted(secured, this.#nameOf(secured));
      else events.untrusted(error);
    });
    server.on('tlsClientError', (error, secured) => {
      const why = whyHandshakeFailed(error, set, {
        name: namesAskedFor.get(secured),
        address: secured.localAddress,
      });
      if (why !== null) this.#take(secured)?.failed(why);
    });
    return server;
  }

  #take(secured: Socket): TlsEvents | null {
    const key = connectionKey(secured);
    const events = this.#pending.get(key) ?? null;
    this.#pending.delete(key);
    return events;
  }

  /**
   * Checks first whether there is a certificate, because OpenSSL treats a resumed session without one as
   * authorized.
   */
  #certificateErrorOf(secured: TLSSocket): string | null {
    const { clientCertificates } = this.#certificates.options;
    if (clientCertificates === 'none') return null;
    const isShown = secured.getPeerX509Certificate() !== undefined;
    if (!isShown) return clientCertificates === 'required' ? 'sent no certificate' : null;
    if (secured.authorized) return null;
    const name = commonNames(secured).join(', ');
    return `sent a certificate (for ${JSON.stringify(name)}) that is not accepted: ${whyUntrusted(secured)}`;
  }
}

export const certificateNameOf = (secured: TLSSocket, isSubject: boolean): string | null =>
  isSubject ? subjectOf(secured) : nameOf(secured);

/** Null if the certificate has several names, because it is unclear which one counts. */
function nameOf(secured: TLSSocket): string | null {
  if (!secured.authorized) return null;
  const [name, ...more] = commonNames(secured);
  return name !== undefined && name !== '' && more.length === 0 ? name : null;
}

/** In the order of RFC 4514. Node gives the parts in the opposite one, escaped, and each on its own line. */
function subjectOf(secured: TLSSocket): string | null {
  if (!secured.authorized) return null;
  const certificate: Readonly<{ subject: string | undefined }> | undefined = secured.getPeerX509Certificate();
  return certificate === undefined ? null : (certificate.subject ?? '').split('\n').reverse().join(', ');
}

function commonNames(secured: TLSSocket): string[] {
  // Node's types cover neither the empty answer nor a subject with several names.
  const { subject } = secured.getPeerCertificate() as { subject?: { CN?: string | string[] } };
  return [subject?.CN ?? []].flat();
}

function whyUntrusted(secured: TLSSocket): string {
  // The types say Error, but it is OpenSSL's code.
  const code = String(secured.authorizationError);
  switch (code) {
    case 'CERT_HAS_EXPIRED':
      return 'it has expired';
    case 'CERT_NOT_YET_VALID':
      return 'it is not valid yet';
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
    case 'UNABLE_TO_GET_ISSUER_CERT':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
    case 'SELF_SIGNED_CERT_IN_CHAIN':
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
      return 'it was not signed by an authority in tls.clientCaFile';
    default:
      return code;
  }
}
