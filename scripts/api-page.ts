/**
 * Generates parts of docs/reference/api.md: the roles and every request of the admin API, from the schemas
 * that the server uses for requests and responses. The rest of the page is written by hand.
 */
import { refusalSchema } from '../src/admin/schemas.ts';
import { jsonSchema } from '../src/admin/openapi.ts';
import { ROLE_MEANINGS } from '../src/admin/roles.ts';
import type { EndpointSchema } from '../src/admin/endpoint-schema.ts';
import { endpoints } from '../src/server/api/endpoints.ts';

/** The types that zod writes. */
type Schema = Readonly<{
  type?: string | readonly string[];
  const?: unknown;
  enum?: readonly unknown[];
  format?: string;
  description?: string;
  deprecated?: boolean;
  properties?: Readonly<Record<string, Schema>>;
  required?: readonly string[];
  items?: Schema;
  additionalProperties?: Schema | boolean;
  anyOf?: readonly Schema[];
  oneOf?: readonly Schema[];
}>;

const isShown = ({ deprecated }: Schema): boolean => deprecated !== true;
const schemaOf = (schema: Parameters<typeof jsonSchema>[0]): Schema => jsonSchema(schema);
const refusal = schemaOf(refusalSchema);
/** An object without comments is printed on one line, up to this length. */
const LINE_MAX = 80;
/** An object with this many fields is printed once. Later occurrences refer to the first. */
const SHARED_FIELDS_MIN = 6;

/** Where a type is printed. `printed`: the place of each large object so far, by its fields. */
type Place = Readonly<{ part: string; path: readonly string[]; printed: Map<string, string> }>;

export function apiPage(page: string): string {
  const all: readonly (readonly [string, EndpointSchema])[] = Object.entries(endpoints);
  const rows = all.map(
    ([name, { role, uses, meaning }]) =>
      `| [\`${name}\`](#${anchorOf(name)}) | ${role}${uses ? ', or a grant' : ''} | ${meaning} |`,
  );
  const printed = new Map<string, string>();
  const refusalText = fieldsText(refusal, { part: 'a refusal', path: [], printed });
  const made = [
    ['| route | role | |', '|---|---|---|', ...rows].join('\n'),
    ['## Refusals', refusalSchema.description, indented(refusalText)].join('\n\n'),
    ...all.map(([name, endpoint]) => endpointText(name, endpoint, printed)),
  ].join('\n\n');
  const roles = Object.entries(ROLE_MEANINGS).map(([role, may]) => `| \`${role}\` | ${may} |`);
  return filled(filled(page, 'roles', ['| role | |', '|---|---|', ...roles].join('\n')), 'routes', made);
}

const filled = (page: string, part: string, text: string): string =>
  page.replace(
    new RegExp(`(<!-- ${part}: .*-->\n)[^]*?(<!-- /${part} -->)`),
    (_, begin: string, end: string) => `${begin}\n${text}\n\n${end}`,
  );

/** The anchor that GitHub generates from the heading. */
const anchorOf = (name: string): string => name.toLowerCase().replace(/[/]/g, '').replace(' ', '-');

function endpointText(
  name: string,
  { role, uses, meaning, query, requestSchema, responseSchema }: EndpointSchema,
  printed: Place['printed'],
): string {
  const block = (schema: Parameters<typeof jsonSchema>[0], part: string): string =>
    indented(typeText(schemaOf(schema), { part: `the ${part} of ${name}`, path: [], printed }));
  const asked = Object.entries(query).map(([name, what]) => `- \`?${name}=\` ${what}`);
  return [
    `## ${name}`,
    `Role \`${role}\`${uses ? ', or a [grant](../clients/access.md#grants-for-queues)' : ''}. ${meaning}`,
    ...(asked.length === 0 ? [] : [asked.join('\n')]),
    ...(requestSchema === null ? [] : ['Body:', block(requestSchema, 'body')]),
    ...(typeof responseSchema === 'string'
      ? [`Answer: \`${responseSchema}\``]
      : ['Answer:', block(responseSchema, 'answer')]),
  ].join('\n\n');
}

const indented = (text: string): string =>
  text
    .split('\n')
    .map((line) => `    ${line}`)
    .join('\n');

function typeText(schema: Schema, place: Place): string {
  const { type, format, items, additionalProperties } = schema;
  const choices = schema.anyOf ?? schema.oneOf;
  if (JSON.stringify(schema) === JSON.stringify(refusal)) return 'refusal';
  if (choices !== undefined)
    return choices
      .filter(isShown)
      .map((one) => typeText(one, place))
      .join(' | ');
  if (schema.const !== undefined) return JSON.stringify(schema.const);
  if (schema.enum !== undefined) return schema.enum.map((one) => JSON.stringify(one)).join(' | ');
  if (items !== undefined) return `[${typeText(items, { ...place, path: [...place.path, '[]'] })}]`;
  if (schema.properties !== undefined) return objectText(schema, place);
  if (typeof additionalProperties === 'object')
    return `{ [name]: ${typeText(additionalProperties, { ...place, path: [...place.path, '[name]'] })} }`;
  return [format ?? type ?? 'anything'].flat().join(' | ');
}

function objectText(schema: Schema, place: Place): string {
  const { part, path, printed } = place;
  if (Object.keys(schema.properties ?? {}).length < SHARED_FIELDS_MIN) return fieldsText(schema, place);
  const key = JSON.stringify([schema.properties, schema.required]);
  const first = printed.get(key);
  if (first !== undefined) return `(like ${first})`;
  printed.set(key, path.length === 0 ? part : `${path.join('.').replaceAll('.[', '[')} in ${part}`);
  return fieldsText(schema, place);
}

/** Prints one line per field, followed by its meaning. */
function fieldsText({ properties = {}, required = [] }: Schema, place: Place): string {
  const fields = Object.entries(properties)
    .filter(([, field]) => isShown(field))
    .map(([name, field]) => {
      const [first = '', ...rest] = typeText(field, { ...place, path: [...place.path, name] }).split('\n');
      const meaning = field.description ?? field.anyOf?.[0]?.description;
      const remark = meaning === undefined ? '' : `   # ${meaning}`;
      return [`${name}${required.includes(name) ? '' : '?'}: ${first}${remark}`, ...rest].join('\n');
    });
  const line = `{ ${fields.join(', ')} }`;
  if (line.length <= LINE_MAX && !/[\n#]/.test(line)) return line;
  return ['{', ...fields.flatMap((field) => field.split('\n')).map((each) => `  ${each}`), '}'].join('\n');
}
