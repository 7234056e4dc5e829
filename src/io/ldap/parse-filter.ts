/** Parses a search filter. The library's parser takes each escaped byte for a character. Source: RFC 4515 §3. */
import { isUtf8 } from 'node:buffer';
import type * as Ldapts from 'ldapts';

const ITEM = /^([\w.;-]*)(?:(:dn)?(?::([\w.-]+))?(:)|([~<>]))?=(.*)$/is;

/** Throws if the filter is not valid. */
export function parseFilter(library: typeof Ldapts, text: string): Ldapts.Filter {
  const tokens: string[] = text.match(/\([&|!]|\([^()]*\)|./gs) ?? [];
  const next = (): Ldapts.Filter => {
    const token = tokens.shift() ?? '';
    if (!/^\([&|!]$/.test(token)) return itemOf(library, token.slice(1, -1));
    const filter = next();
    const filters = [filter];
    while (token !== '(!' && tokens[0] !== ')') filters.push(next());
    if (tokens.shift() !== ')') throw new Error('a ! in the filter has several parts');
    if (token === '(!') return new library.NotFilter({ filter });
    return token === '(&' ? new library.AndFilter({ filters }) : new library.OrFilter({ filters });
  };
  const filter = next();
  if (tokens.length > 0) throw new Error('the filter continues after its last bracket');
  return filter;
}

function itemOf(library: typeof Ldapts, item: string): Ldapts.Filter {
  const [, attribute = '', dn, rule = '', colon, sign, value] = ITEM.exec(item) ?? [];
  if (value === undefined) throw new Error(`(${item}) is not a valid part of a filter`);
  if (colon !== undefined)
    return new library.ExtensibleFilter({
      matchType: attribute,
      dnAttributes: dn !== undefined,
      rule,
      value: textOf(value),
    });
  if (sign === '~') return new library.ApproximateFilter({ attribute, value: textOf(value) });
  if (sign === '<') return new library.LessThanEqualsFilter({ attribute, value: textOf(value) });
  if (sign === '>') return new library.GreaterThanEqualsFilter({ attribute, value: textOf(value) });
  if (value === '*') return new library.PresenceFilter({ attribute });
  if (!value.includes('*')) return new library.EqualityFilter({ attribute, value: bytesOf(value) });
  const [initial = '', ...any] = value.split('*').map(textOf);
  const final = any.pop() ?? '';
  return new library.SubstringFilter({ attribute, initial, any, final });
}

function bytesOf(value: string): Buffer {
  if (/\\(?![\da-f]{2})/i.test(value))
    throw new Error(`in the filter's value ${value}, write a backslash as \\5c`);
  return Buffer.concat(
    value.split(/\\(..)/).map((piece, n) => Buffer.from(piece, n % 2 === 0 ? 'utf8' : 'hex')),
  );
}

function textOf(value: string): string {
  const bytes = bytesOf(value);
  if (!isUtf8(bytes))
    throw new Error(`the filter's value ${value} is not UTF-8, so it works only with a plain =`);
  return bytes.toString();
}
