/** The errors after which the client gives up. */
import { CodedError } from '../base/index.ts';

export const failoverClientErrors = {
  LS_CLI_MQTT_TIMEOUT: (seconds: number, why: string) =>
    `gave up after ${seconds} s: ${why}. Run \`lockstep\` to see the status of the pair`,
  LS_CLI_MQTT_REFUSED: (server: string, what: string, why: string) => `${server} ${what}: ${why}`,
  LS_CLI_MQTT_CERTIFICATE: (server: string, why: string) =>
    `the certificate of ${server} is not trusted: ${why}. Name its authority with --ca-file. For pub and sub, --servers can name a host in the certificate`,
} as const;

export class FailoverClientError extends CodedError<keyof typeof failoverClientErrors> {
  override name = 'FailoverClientError';
}

/** `server`: its address. `what`: for example "refused the message". */
export const refusedError = (server: string, what: string, why: string): FailoverClientError =>
  new FailoverClientError('LS_CLI_MQTT_REFUSED', failoverClientErrors.LS_CLI_MQTT_REFUSED(server, what, why));
