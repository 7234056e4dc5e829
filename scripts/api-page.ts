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
  properties?: Readonly<Record<string, Schema>>;
  required?: readonly string[];
  items?: Schema;
  additionalProperties?: Schema | boolean;
  anyOf?: readonly Schema[];
  oneOf?: readonly Schema[];
}>;

const schemaOf = (schema: Parameters<typeof jsonSchema>[0]): Schema => jsonSchema(schema);
const refusal = schemaOf(refusalSchema);
/** An object without comments is printed on one line, up to this length. */
const LINE_MAX = 80;

export function apiPage(page: string): string {
  const all: readonly (readonly [string, EndpointSchema])[] = Object.entries(endpoints);
  const rows = all.map(
    ([name, { role, uses, meaning }]) =>
      `| [\`${name}\`](#${anchorOf(name)}) | ${role}${uses ? ', or a grant' : ''} | ${meaning} |`,
  );
  const made = [
    ['| route | role | |', '|---|---|---|', ...rows].join('\n'),
    ['## Refusals', refusalSchema.description, indented(fieldsText(refusal))].join('\n\n'),
    ...all.map(([name, endpoint]) => endpointText(name, endpoint)),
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
): string {
  const asked = Object.entries(query).map(([name, what]) => `- \`?${name}=\` ${what}`);
  return [
    `## ${name}`,
    `Role \`${role}\`${uses ? ', or a [grant](../clients/access.md#grants-for-queues)' : ''}. ${meaning}`,
    ...(asked.length === 0 ? [] : [asked.join('\n')]),
    ...(requestSchema === null ? [] : ['Body:', block(requestSchema)]),
    ...(typeof responseSchema === 'string'
      ? [`Answer: \`${responseSchema}\``]
      : ['Answer:', block(responseSchema)]),
  ].join('\n\n');
}

const block = (schema: Parameters<typeof jsonSchema>[0]): string => indented(typeText(schemaOf(schema)));
const indented = (text: string): string =>
  text
    .split('\n')
    .map((line) => `    ${line}`)
    .join('\n');

function typeText(schema: Schema): string {
  const { type, format, items, additionalProperties } = schema;
  const choices = schema.anyOf ?? schema.oneOf;
  if (JSON.stringify(schema) === JSON.stringify(refusal)) return 'refusal';
  if (choices !== undefined) return choices.map(typeText).join(' | ');
  if (schema.const !== undefined) return JSON.stringify(schema.const);
  if (schema.enum !== undefined) return schema.enum.map((one) => JSON.stringify(one)).join(' | ');
  if (items !== undefined) return `[${typeText(items)}]`;
  if (schema.properties !== undefined) return fieldsText(schema);
  if (typeof additionalProperties === 'object') return `{ [name]: ${typeText(additionalProperties)} }`;
  return [format ?? type ?? 'anything'].flat().join(' | ');
}

/** Prints one line per field, followed by its meaning. */
function fieldsText({ properties = {}, required = [] }: Schema): string {
  const fields = Object.entries(properties).map(([name, field]) => {
    const [first = '', ...rest] = typeText(field).split('\n');
    const meaning = field.description ?? field.anyOf?.[0]?.description;
    const remark = meaning === undefined ? '' : `   # ${meaning}`;
    return [`${name}${required.includes(name) ? '' : '?'}: ${first}${remark}`, ...rest].join('\n');
  });
  const line = `{ ${fields.join(', ')} }`;
  if (line.length <= LINE_MAX && !/[\n#]/.test(line)) return line;
  return ['{', ...fields.flatMap((field) => field.split('\n')).map((each) => `  ${each}`), '}'].join('\n');
}
