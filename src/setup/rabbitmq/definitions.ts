/** Reads the file of `rabbitmqctl export_definitions`. */
import * as z from 'zod';
import { errorText, visibleText } from '../../base/index.ts';
import { LARGE_FILE_BYTES_MAX, readTextFile } from '../../profile/index.ts';
import { setupErrors, SetupError } from '../errors.ts';

const section = <Shape extends z.ZodRawShape>(shape: Shape) => z.array(z.object(shape)).default([]);
/** The export of one virtual host does not name it. */
const vhost = z.string().default('/');
/** Some versions write an empty table as an empty list. */
const table = z.union([z.record(z.string(), z.unknown()), z.tuple([]).transform(() => ({}))]).default({});
const flags = {
  durable: z.boolean().default(true),
  auto_delete: z.boolean().default(false),
  arguments: table,
};
const queueType = z.string().nullish();

const schema = z.object({
  users: section({
    name: z.string(),
    password: z.string().optional(),
    password_hash: z.string().nullish(),
    hashing_algorithm: z.string().nullish(),
    tags: z.union([z.string(), z.array(z.string())]).default(''),
    limits: table,
  }),
  vhosts: section({
    name: z.string(),
    default_queue_type: queueType,
    metadata: z.object({ default_queue_type: queueType }).nullish(),
  }),
  permissions: section({
    user: z.string(),
    vhost,
    configure: z.string(),
    write: z.string(),
    read: z.string(),
  }),
  topic_permissions: section({
    user: z.string(),
    vhost,
    exchange: z.string(),
    write: z.string(),
    read: z.string(),
  }),
  parameters: section({ vhost, component: z.string(), name: z.string() }),
  policies: section({
    vhost,
    name: z.string(),
    pattern: z.string(),
    'apply-to': z.string().default('all'),
    priority: z.number().default(0),
    definition: table,
  }),
  exchanges: section({
    vhost,
    name: z.string(),
    type: z.string(),
    internal: z.boolean().default(false),
    ...flags,
  }),
  queues: section({ vhost, name: z.string(), type: queueType, ...flags }),
  bindings: section({
    vhost,
    source: z.string(),
    destination: z.string(),
    destination_type: z.enum(['queue', 'exchange']),
    routing_key: z.string().default(''),
    arguments: table,
  }),
});

export type Definitions = z.infer<typeof schema>;
export type Table = Readonly<Record<string, unknown>>;

/** Adds a line to the report. `where`: what it is about, such as `user ann`. */
export type Note = (where: string, text: string) => void;

export const placeOf = (
  kind: string,
  { name, vhost: host }: Readonly<{ name: string; vhost: string }>,
): string => `${kind} ${name}${host === '/' ? '' : ` in ${host}`}`;

/** Its errors quote nothing of the file, which has password hashes. */
export async function readDefinitions(file: string): Promise<Definitions> {
  const unusable = (why: string): SetupError =>
    new SetupError('LS_SETUP_FILE', setupErrors.LS_SETUP_FILE(file, why));
  const advice = 'Create the file with rabbitmqctl export_definitions';
  const text = await readTextFile(file, undefined, LARGE_FILE_BYTES_MAX).catch((error: unknown) => {
    throw unusable(`can't be read (${errorText(error)})`);
  });
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw unusable(`is not JSON. ${advice}`);
  }
  const parsed = schema.safeParse(json);
  if (!parsed.success)
    throw unusable(
      `has an unexpected value at ${visibleText(parsed.error.issues[0]?.path.join('.') || 'its start')}. ${advice}`,
    );
  if (Object.values(parsed.data).every((list) => list.length === 0))
    throw unusable(`has no definitions. ${advice}`);
  return parsed.data;
}
