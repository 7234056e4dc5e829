/** The notifier of a real system. It sends each alert by the method that the alert specifies. */
import { errorText, unreachable } from '../../base/index.ts';
import type { MailOptions } from '../../core/triggers/options.ts';
import type { Delivery, Messenger, Outgoing } from '../../ports/index.ts';
import { sendMail } from './mail.ts';
import { runScript } from './script.ts';
import { callWebhook } from './webhook.ts';

/** Node's advice for a certificate that it does not trust. Operators can't follow it. */
const NODES_ADVICE = /; if the root CA is installed locally, .*$/;
const OWN_ADVICE = '; if your own authority signed it, set caFile';

export class RealMessenger implements Messenger {
  readonly #mail: MailOptions;

  constructor(mail: MailOptions) {
    this.#mail = mail;
    // Loads the library now, because the first alert may be about a failover or a lack of open files.
    if (mail.host !== '') import('nodemailer').catch(() => undefined);
  }

  async send(outgoing: Outgoing): Promise<Delivery> {
    const delivery = await this.#sent(outgoing);
    return 'why' in delivery
      ? { ...delivery, why: delivery.why.replace(NODES_ADVICE, OWN_ADVICE) }
      : delivery;
  }

  async #sent(outgoing: Outgoing): Promise<Delivery> {
    try {
      switch (outgoing.way) {
        case 'email':
          return await sendMail(this.#mail, outgoing);
        case 'script':
          return await runScript(outgoing);
        case 'webhook':
          return await callWebhook(outgoing);
        default:
          return unreachable(outgoing);
      }
    } catch (error) {
      return { kind: 'failed', why: errorText(error) };
    }
  }
}
