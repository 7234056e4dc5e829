/**
 * A client's login over SASL, with the users and certificates that MQTT clients have. Its client ID follows in the
 * open. Source: AMQP 1.0 §5.3; RFC 4422 §A (EXTERNAL), 4505 (ANONYMOUS), 4616 (PLAIN), 7677 (SCRAM-SHA-256).
 */
import { SCRAM_METHOD } from '../../../core/access/index.ts';
import type { AmqpConnection } from '../../../core/amqp/index.ts';
import type { LoginRefusal, ScramLogin } from '../../access/index.ts';
import type { Connection } from '../connection.ts';
import type { ConnectionError } from '../disconnect-reason.ts';
import type { JmsContext } from '../jms/context.ts';
import { jmsErrors } from '../jms/errors.ts';

const NO_BYTES = Buffer.alloc(0);

/** Cyrus SASL prefers SCRAM, refuses more iterations than this, and tries no other mechanism. */
const CYRUS_ITERATIONS_MAX = 65_536;

const saslError = (why: string): ConnectionError => ({
  code: 'LS_AMQP_SASL',
  text: jmsErrors.LS_AMQP_SASL(why),
});

export class SaslLogin {
  readonly #context: JmsContext;
  readonly #connection: Connection;
  readonly #engine: AmqpConnection;
  #scram: ScramLogin | null = null;
  /** The iterations of a SCRAM challenge that the client has not answered; otherwise 0. */
  #askedIterations = 0;

  constructor(context: JmsContext, connection: Connection, engine: AmqpConnection) {
    this.#context = context;
    this.#connection = connection;
    this.#engine = engine;
  }

  /** Returns only mechanisms that can succeed, because a client tries one and then gives up. */
  mechanisms(): readonly string[] {
    const { amqp, clientAdmission } = this.#context;
    const { origin } = this.#connection.login;
    const { certificate, scram, anonymous, directory } = clientAdmission.access.loginOffer(origin);
    const isPlainSafe = origin.hasTls || amqp.plainWithoutTls === 'allow';
    // Clients prefer SCRAM, but the directory needs the password itself.
    const isScramForAll = scram && !(directory && isPlainSafe);
    const offered = Object.entries({
      EXTERNAL: certificate,
      [SCRAM_METHOD]:
        amqp.saslMechanisms === 'all' ? isScramForAll : amqp.saslMechanisms === SCRAM_METHOD && !certificate,
      PLAIN: amqp.saslMechanisms !== SCRAM_METHOD && isPlainSafe,
      ANONYMOUS: anonymous,
    }).flatMap(([name, isOffered]) => (isOffered ? [name] : []));
    if (offered.length > 0) return offered;
    this.#engine.close(null);
    const why =
      'amqp.plainWithoutTls is deny, and SCRAM-SHA-256 is not available. Connect it to listeners.amqps';
    this.#connection.end({ finalBytes: NO_BYTES, error: saslError(why) });
    return [];
  }

  init(mechanism: string, response: Buffer | null): void {
    if (mechanism === 'ANONYMOUS') return this.#authenticate(null, null);
    if (mechanism === 'EXTERNAL') return this.#authenticate(response?.toString() ?? null, null);
    if (mechanism === SCRAM_METHOD) this.#scram = this.#context.clientAdmission.access.beginScramLogin('');
    // The client may wait for an empty challenge before it starts.
    if (response === null || response.length === 0) this.#engine.saslChallenge(NO_BYTES);
    else this.respond(response);
  }

  respond(response: Buffer): void {
    if (this.#scram === null) return this.#plain(response);
    const step = this.#scram.step(response);
    this.#askedIterations =
      step.type === 'challenge' ? Number(/,i=(\d+)/.exec(step.data.toString())?.[1] ?? 0) : 0;
    if (step.type === 'challenge') return this.#engine.saslChallenge(step.data);
    if (step.type === 'refused') return this.#refuse(step.refusal);
    const result = this.#connection.login.setIdentity(
      this.#context.clientAdmission.admitWithoutSession(step.identity),
    );
    if (result.type === 'refused') this.#refuse(result);
    else this.#engine.saslOutcome('ok', step.data);
  }

  /** Sends the outcome if the check of a password has a result. */
  proceed(): void {
    const result = this.#connection.login.takeResult();
    if (result?.type === 'refused') this.#refuse(result);
    else if (result !== null) this.#engine.saslOutcome('ok');
  }

  /** Called if the connection has ended before its open. */
  ended(): void {
    if (this.#askedIterations <= CYRUS_ITERATIONS_MAX) return;
    const why =
      `it did not answer SCRAM-SHA-256 with ${this.#askedIterations} iterations. Cyrus SASL, which Qpid Proton may use, allows only ${CYRUS_ITERATIONS_MAX}. ` +
      "Give its user a generated password (`lockstep user passwd NAME --generate`). Or use PLAIN over TLS: allowed_mechs='PLAIN' in the client, or amqp.saslMechanisms: PLAIN";
    this.#context.warn(this.#connection, saslError(why));
  }

  #plain(response: Buffer): void {
    const first = response.indexOf(0);
    const second = response.indexOf(0, first + 1);
    if (first < 0 || second < 0)
      return this.#fail('auth', saslError('its response for PLAIN has no name and password'));
    const [actsAs, name] = [
      response.toString('utf8', 0, first),
      response.toString('utf8', first + 1, second),
    ];
    if (actsAs !== '' && actsAs !== name)
      return this.#fail(
        'auth',
        saslError('it asked to act as another user. Leave the authorisation identity empty'),
      );
    this.#authenticate(name, response.subarray(second + 1));
  }

  #authenticate(userName: string | null, password: Buffer | null): void {
    this.#connection.login.authenticate({ clientId: '', userName, password }, null);
    this.proceed();
  }

  /** After `auth`, Qpid JMS stops its failover. So a busy server must not send it. */
  #refuse(refused: LoginRefusal): void {
    this.#fail(refused.reason === 'busy' || refused.reason === 'unavailable' ? 'sys-temp' : 'auth', refused);
  }

  #fail(code: 'auth' | 'sys-temp', error: ConnectionError): void {
    this.#engine.saslOutcome(code);
    this.#connection.end({ finalBytes: NO_BYTES, error });
  }
}
