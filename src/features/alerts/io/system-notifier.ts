/** The notifier of a real system. It sends each alert by the method that the alert specifies. */
import { errorText, unreachable } from '../../../base/index.ts';
import type { MailOptions } from '../options.ts';
import type { SendResult, Notifier, AlertMessage } from '../ports.ts';
import { sendMailAlert } from './mail.ts';
import { runAlertScript } from './script.ts';
import { callWebhook } from './webhook.ts';

/** Node's advice for a certificate that it does not trust. Operators can't follow it. */
const NODES_ADVICE = /; if the root CA is installed locally, .*$/;
const OWN_ADVICE = '; if your own authority signed it, set caFile';

export class SystemNotifier implements Notifier {
  readonly #mail: MailOptions;

  constructor(mail: MailOptions) {
    this.#mail = mail;
    // Loads the library now, because the first alert may be about a failover or a lack of open files.
    if (mail.host !== '') import('nodemailer').catch(() => undefined);
  }

  async send(message: AlertMessage): Promise<SendResult> {
    const result = await this.#dispatch(message);
    return 'why' in result ? { ...result, why: result.why.replace(NODES_ADVICE, OWN_ADVICE) } : result;
  }

  async #dispatch(message: AlertMessage): Promise<SendResult> {
    try {
      switch (message.way) {
        case 'email':
          return await sendMailAlert(this.#mail, message);
        case 'script':
          return await runAlertScript(message);
        case 'webhook':
          return await callWebhook(message);
        default:
          return unreachable(message);
      }
    } catch (error) {
      return { kind: 'failed', why: errorText(error) };
    }
  }
}
