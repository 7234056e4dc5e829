/** The source of a database column: what it gets from a message, for example `level.3` or `json.temperature.value`. */

export type ColumnSource = Readonly<
  | { kind: 'time' | 'id' | 'topic' | 'payload' | 'text' }
  /** From 1. */
  | { kind: 'level'; level: number }
  /** Empty for the whole payload. */
  | { kind: 'json'; path: readonly string[] }
  | { kind: 'property'; name: string }
>;

/** Null if there is no such value. */
export function columnSource(text: string): ColumnSource | null {
  const [kind = '', ...rest] = text.split('.');
  switch (kind) {
    case 'time':
    case 'id':
    case 'topic':
    case 'payload':
    case 'text':
      return rest.length === 0 ? { kind } : null;
    case 'level':
      return rest.length === 1 && /^[1-9]\d{0,2}$/.test(rest[0] ?? '')
        ? { kind, level: Number(rest[0]) }
        : null;
    case 'json':
      return rest.includes('') ? null : { kind, path: rest };
    case 'property':
      return rest.join('') === '' ? null : { kind, name: rest.join('.') };
    default:
      return null;
  }
}
