/** Tells a witness which keys to accept for a pair. Source: PROTOCOL.md §2 Secret. */
import { errorText } from '../../base/index.ts';
import { isJsonObject } from '../../core/pair/index.ts';
import type { WitnessAccess, WitnessKeys } from './access.ts';
import { WitnessConnection } from './connection.ts';

/** Returns why it failed, or null once the witness has stored the keys. They must include the one in `access`. */
export async function setWitnessKeys(
  access: WitnessAccess,
  keys: WitnessKeys,
  timeoutMs: number,
): Promise<string | null> {
  const connection = new WitnessConnection(access);
  const timeout = setTimeout(() => connection.close(), timeoutMs);
  try {
    const response = await connection.request({ type: 'keys', ...keys }, (value) =>
      isJsonObject(value) ? value : null,
    );
    return response['type'] === 'stored' ? null : String(response['why']);
  } catch (error) {
    return errorText(error);
  } finally {
    clearTimeout(timeout);
    connection.close();
  }
}
