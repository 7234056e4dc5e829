/**
 * A real mail server on loopback. It stores all messages, and refuses them temporarily if a test requests it.
 */
import type { AddressInfo } from 'node:net';
import { simpleParser, type ParsedMail } from 'mailparser';
import { SMTPServer } from 'smtp-server';
import { onTestFinished } from 'vitest';

export type MailServer = Readonly<{
  port: number;
  /** Accepted messages, in order. */
  mails: readonly ParsedMail[];
  /** Message-IDs of those that were temporarily refused. */
  refused: readonly string[];
  refuse: (isRefusing: boolean) => void;
  /** Called when it has received the next message, before it answers. */
  beforeAnswer: (act: () => void) => void;
}>;

export async function mailServer(): Promise<MailServer> {
  const mails: ParsedMail[] = [];
  const refused: string[] = [];
  let isRefusing = false;
  let act = (): void => undefined;
  const server = new SMTPServer({
    disabledCommands: ['AUTH', 'STARTTLS'],
    onData: (stream, _session, answer) => {
      void simpleParser(stream).then((mail) => {
        (isRefusing ? refused : mails).push(...((isRefusing ? [mail.messageId ?? ''] : [mail]) as never[]));
        act();
        act = () => undefined;
        answer(isRefusing ? Object.assign(new Error('try again later'), { responseCode: 451 }) : null);
      });
    },
  });
  await new Promise<void>((settle) => server.listen(0, '127.0.0.1', settle));
  onTestFinished(() => new Promise((settle) => server.close(settle)));
  return {
    port: (server.server.address() as AddressInfo).port,
    mails,
    refused,
    refuse: (now) => void (isRefusing = now),
    beforeAnswer: (given) => void (act = given),
  };
}
