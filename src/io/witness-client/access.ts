/** What a server needs to reach its witness. */
import { createHmac } from 'node:crypto';
import type { PairSecrets, SharedKey } from '../tls-port/index.ts';

/** The results of `witnessKey`. `otherKey`: only while the pair's secret changes. */
export type WitnessKeys = Readonly<{ key: string; otherKey?: string | undefined }>;

/** `pair`: the pair's name. */
export type WitnessAccess = Readonly<{ host: string; port: number; pair: string }> & WitnessKeys;

/**
 * The key that a witness gets in place of the pair's secret, as 64 hexadecimal digits. The secret can't be
 * worked out from it, so it gives no access to the backchannel or the admin port.
 */
export const witnessKey = (secret: string): string =>
  createHmac('sha256', secret).update('lockstep witness key 1').digest('hex');

export const isWitnessKey = (value: unknown): value is string =>
  typeof value === 'string' && /^[0-9a-f]{64}$/.test(value);

export const witnessKeys = ({ secret, otherSecret }: PairSecrets): Required<WitnessKeys> => ({
  key: witnessKey(secret),
  otherKey: otherSecret === '' ? '' : witnessKey(otherSecret),
});

export const sharedKeyOf = (name: string, { key, otherKey = '' }: WitnessKeys): SharedKey => ({
  use: 'witness',
  name,
  secret: key,
  otherSecret: otherKey,
});

export const witnessText = ({ host, port }: Pick<WitnessAccess, 'host' | 'port'>): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;
