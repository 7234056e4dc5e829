/** The notifier, which sends alerts to operators. Failures are returned as values. */

export type AlertMessage = Readonly<
  | { way: 'email'; id: string; to: readonly string[]; subject: string; text: string }
  /** `command`: a program and its arguments. `input`: JSON for the program. */
  | {
      way: 'script';
      command: readonly string[];
      input: string;
      variables: Readonly<Record<string, string>>;
    }
  /** `caFile`: additional authorities that may sign the server's certificate; empty: none. `body`: JSON. */
  | { way: 'webhook'; id: string; url: string; caFile: string; passwordWithoutTls: boolean; body: string }
>;

export type SendResult = Readonly<
  | { kind: 'sent' }
  /** Sending failed but may be retried. `left`: the recipients for whom to retry, spelt as in `to`; absent for all. */
  | { kind: 'failed'; why: string; left?: readonly string[]; isPartial?: true }
  /** Sending failed, and there is no point in retrying. `isPartial`: some recipients have got it. */
  | { kind: 'refused'; why: string; isPartial?: true }
>;

export interface Notifier {
  /**
   * Never rejects. An e-mail may take a quarter of an hour; everything else settles within 30 s. If something
   * is sent twice with the same id, recipients can recognise the repeat, provided that the channel supports
   * this.
   */
  send(message: AlertMessage): Promise<SendResult>;
}
