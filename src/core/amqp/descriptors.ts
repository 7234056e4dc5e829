/** The descriptors of the specification's described types. A peer may send either the code or the symbol. */
import type { AmqpValue } from './value.ts';

/** Source: AMQP 1.0 §2.7, §2.8.14, §3.2, §3.4, §3.5, §4.5, §5.3.3. */
export const DESCRIPTOR = {
  open: 0x10,
  begin: 0x11,
  attach: 0x12,
  flow: 0x13,
  transfer: 0x14,
  disposition: 0x15,
  detach: 0x16,
  end: 0x17,
  close: 0x18,
  error: 0x1d,
  received: 0x23,
  accepted: 0x24,
  rejected: 0x25,
  released: 0x26,
  modified: 0x27,
  source: 0x28,
  target: 0x29,
  deleteOnClose: 0x2b,
  deleteOnNoLinks: 0x2c,
  deleteOnNoMessages: 0x2d,
  deleteOnNoLinksOrMessages: 0x2e,
  coordinator: 0x30,
  declare: 0x31,
  discharge: 0x32,
  declared: 0x33,
  transactionalState: 0x34,
  saslMechanisms: 0x40,
  saslInit: 0x41,
  saslChallenge: 0x42,
  saslResponse: 0x43,
  saslOutcome: 0x44,
  header: 0x70,
  deliveryAnnotations: 0x71,
  messageAnnotations: 0x72,
  properties: 0x73,
  applicationProperties: 0x74,
  data: 0x75,
  amqpSequence: 0x76,
  amqpValue: 0x77,
  footer: 0x78,
} as const;

/** Stands for a descriptor that is neither a known symbol nor a code up to 2^53. */
const UNKNOWN_DESCRIPTOR = -1;

/** The last part of the symbols that don't end in `list`. */
const ENDINGS: Readonly<Record<string, string>> = {
  deliveryAnnotations: 'map',
  messageAnnotations: 'map',
  applicationProperties: 'map',
  data: 'binary',
  amqpValue: '*',
  footer: 'map',
};

const CODE_OF_SYMBOL: ReadonlyMap<string, number> = new Map(
  Object.entries(DESCRIPTOR).map(([name, code]) => [
    `amqp:${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}:${ENDINGS[name] ?? 'list'}`,
    code,
  ]),
);

/** Returns the code of a descriptor, or `UNKNOWN_DESCRIPTOR`. */
export function descriptorCode(descriptor: AmqpValue): number {
  if (typeof descriptor !== 'object' || descriptor === null) return UNKNOWN_DESCRIPTOR;
  if (descriptor.type === 'symbol') return CODE_OF_SYMBOL.get(descriptor.value) ?? UNKNOWN_DESCRIPTOR;
  if (descriptor.type !== 'ulong' || descriptor.value > Number.MAX_SAFE_INTEGER) return UNKNOWN_DESCRIPTOR;
  return Number(descriptor.value);
}
