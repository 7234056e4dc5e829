/**
 * Describes the admin API in OpenAPI, for other programs. Source: OpenAPI 3.1.0; its schemas are JSON Schema 2020-12.
 */
import { setImmediate as yieldToEventLoop } from 'node:timers/promises';
import * as z from 'zod';
import { errorSchema } from './schemas.ts';
import { HEALTH_ENDPOINTS } from './health-endpoints.ts';
import type { EndpointSchema, EndpointSchemas } from './endpoint-schema.ts';
import { ROLE_MEANINGS } from './roles.ts';

/** Describes the data as it is sent, not as the server converts it. */
export const jsonSchema = (schema: z.ZodType): Record<string, unknown> => {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, {
    io: 'input',
    // In the code, `readOnly` marks lists that do not change. In OpenAPI, it would mean that clients must not send
    // them.
    override: ({ jsonSchema: made }) => delete made.readOnly,
  });
  return rest;
};

/** Describes the content of an answer. Bytes have no schema. Source: OpenAPI's format registry, binary. */
const contentOf = (schema: EndpointSchema['responseSchema']): unknown =>
  schema === 'application/octet-stream'
    ? { [schema]: {} }
    : typeof schema === 'string'
      ? { [schema.split(';')[0] ?? schema]: { schema: { type: 'string' } } }
      : { 'application/json': { schema: jsonSchema(schema) } };

const operationOf = ({
  meaning,
  role,
  uses,
  query,
  requestSchema,
  status,
  responseSchema,
}: EndpointSchema): unknown => ({
  summary: meaning,
  description: `Role ${role}${uses ? ', or a grant' : ''}.`,
  parameters: Object.entries(query).map(([name, description]) => ({
    name,
    in: 'query',
    description,
    schema: { type: 'string' },
  })),
  ...(requestSchema === null
    ? {}
    : {
        requestBody: {
          required: true,
          content: { 'application/json': { schema: jsonSchema(requestSchema) } },
        },
      }),
  responses: {
    [status]: { description: 'Done, or refused with the reason.', content: contentOf(responseSchema) },
    default: { description: 'A fault.', content: contentOf(errorSchema) },
  },
});

/** Pauses after each endpoint, because describing all of them at once would delay clients of the broker. */
export async function openApi(endpoints: EndpointSchemas, version: string): Promise<unknown> {
  const paths: Record<string, Record<string, unknown>> = {};
  for (const [name, endpoint] of Object.entries(endpoints)) {
    const [method = '', path = ''] = name.split(' ');
    (paths[path] ??= {})[method.toLowerCase()] = operationOf(endpoint);
    await yieldToEventLoop();
  }
  for (const [path, { meaning }] of Object.entries(HEALTH_ENDPOINTS))
    paths[path] = {
      get: {
        summary: `Returns 200 if ${meaning}.`,
        security: [],
        responses: { 200: { description: 'Yes.' }, 503: { description: 'No.' } },
      },
    };
  return {
    openapi: '3.1.0',
    info: {
      title: 'Lockstep admin API',
      version,
      description: Object.entries(ROLE_MEANINGS)
        .map(([role, meaning]) => `${role}: ${meaning}.`)
        .join('\n'),
    },
    security: [{ token: [] }, { password: [] }],
    paths,
    components: {
      securitySchemes: {
        token: { type: 'http', scheme: 'bearer' },
        password: { type: 'http', scheme: 'basic', description: 'Over TLS only.' },
      },
    },
  };
}
