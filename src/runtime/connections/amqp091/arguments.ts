/** Reads the arguments of a declaration, a binding or a consumer. */
import { LIMITS, type Arguments } from '../../../base/index.ts';
import { argumentsOf, readTable } from '../../../core/amqp091/index.ts';
import { orRefusal, Refusal } from '../jms/errors.ts';
import type { JmsClient } from '../jms/jms-client.ts';
import { failedPrecondition, inQuotes } from './errors.ts';

export function readArguments(table: Buffer): Arguments | Refusal {
  return table.length > LIMITS.argumentsBytes
    ? failedPrecondition(
        `the arguments have ${table.length} bytes, but the limit is ${LIMITS.argumentsBytes}`,
      )
    : orRefusal(() => argumentsOf(readTable(table)));
}

/** Programs keep their own data in arguments, but one that starts with `x-` asks something of the broker. */
export function warnOfUnknown({ addressing }: JmsClient, all: Arguments, known: readonly string[]): void {
  for (const [name] of all)
    if (name.startsWith('x-') && !known.includes(name))
      addressing.warn(`the argument ${inQuotes(name)}`, 'it has no effect in Lockstep');
}
