/** The answers to an OpenWire client. It instantiates the class that an error names, so these come from a fixed list. */
import type { CommandDraft } from '../../../core/openwire/index.ts';
import type { Refusal, RefusalReason } from '../jms/errors.ts';
import { XaRefusal } from '../jms/xa-errors.ts';

export type Request = Readonly<{ commandId: number; responseRequired: boolean }>;

/** Clients for Jakarta Messaging translate these names. */
const CLASSES: Readonly<Partial<Record<RefusalReason, string>>> = {
  denied: 'java.lang.SecurityException',
  notFound: 'javax.jms.InvalidDestinationException',
  deleted: 'javax.jms.InvalidDestinationException',
  limit: 'javax.jms.ResourceAllocationException',
  illegalState: 'javax.jms.IllegalStateException',
  rolledBack: 'javax.jms.TransactionRolledBackException',
};

function classOf(why: Refusal): string {
  if (why.code === 'LS_AMQP_CONTAINER') return 'javax.jms.InvalidClientIDException';
  if (why.code === 'LS_AMQP_ADDRESS') return 'javax.jms.InvalidDestinationException';
  if (why.code.includes('_SELECTOR_')) return 'javax.jms.InvalidSelectorException';
  return CLASSES[why.reason] ?? 'javax.jms.JMSException';
}

/** The client reads the code of an XAException from the end of its text. */
const exceptionOf = (why: Refusal) =>
  why instanceof XaRefusal
    ? {
        className: 'javax.transaction.xa.XAException',
        message: `${why.description} xaErrorCode:${why.xaCode}`,
      }
    : { className: classOf(why), message: why.description };

/** This reaches only the program's ExceptionListener. */
export const connectionError = (why: Refusal): CommandDraft => ({
  kind: 'ConnectionError',
  exception: exceptionOf(why),
});

/** Returns null if the client needs no answer. */
export function answerTo(
  { commandId: correlationId, responseRequired }: Request,
  refused: Refusal | null,
): CommandDraft | null {
  if (!responseRequired) return refused && connectionError(refused);
  return refused === null
    ? { kind: 'Response', correlationId }
    : { kind: 'ExceptionResponse', correlationId, exception: exceptionOf(refused) };
}
