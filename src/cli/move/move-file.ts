/** Reads the file that names both brokers, their logins, and what to move. Source: docs/setup/from-activemq.md. */
import { dirname, resolve } from 'node:path';
import * as z from 'zod';
import { errorText } from '../../base/index.ts';
import { parseYaml, readTextFile } from '../../profile/index.ts';
import { MoveError, moveErrors } from './errors.ts';

const text = z.string('must be text. Put a number in quotes');
const URL_FORM = 'must be an OpenWire URL, such as tcp://a:61616 or failover:(ssl://a:61617,ssl://b:61617)';

const side = z.strictObject(
  {
    url: z.string(URL_FORM).refine((url) => addressesIn(url, 0) !== null, URL_FORM),
    user: text.optional(),
    password: text.optional(),
    trustStore: text.optional(),
    trustStorePassword: text.optional(),
    keyStore: text.optional(),
    keyStorePassword: text.optional(),
  },
  'must be a section with url',
);

const JMX_FORM = 'must be a process ID, an address such as mq1:1099, or a URL that starts with service:jmx:';
const jmxAddress = z.coerce.string().regex(/^(?:\d+|[\w.:[\]-]+:\d{1,5}|service:jmx:\S+)$/, JMX_FORM);

const jmx = z.strictObject(
  {
    addresses: z.array(jmxAddress, 'must be a list').min(1, 'must not be empty'),
    user: text.optional(),
    password: text.optional(),
  },
  'must be a section with addresses',
);

const RECEIPTS_FORM =
  'must be the name of an ordinary queue, with at most 150 characters and without wildcards, spaces or any of + # , ? : $';

/** Returns null if both brokers can have a queue of this name, and the pair also the longer names that the mover makes of it. */
export const receiptsIssue = (name: string): string | null =>
  /^(?!DLQ\.|ActiveMQ\.|temp\/|forward\/)[^*>+#,?:$\s\p{C}]{1,150}$/u.test(name) ? null : RECEIPTS_FORM;

/** An `individualDeadLetterStrategy`: the dead letters of each queue that matches `of` are under its name with these additions. */
const individual = z
  .strictObject({ of: text.default('>'), prefix: text.default(''), suffix: text.default('') })
  .refine(({ prefix, suffix }) => prefix + suffix !== '', 'needs a prefix or a suffix');

const schema = z.strictObject({
  activemq: side,
  lockstep: side,
  jmx: jmx.optional(),
  queues: z.array(text, 'must be a list').optional(),
  wildcardQueues: z.array(text, 'must be a list').default([]),
  receipts: text.refine((name) => receiptsIssue(name) === null, RECEIPTS_FORM).optional(),
  deadLetters: z
    .array(
      z.union([text, individual], 'must be a name, or a section with of, prefix and suffix'),
      'must be a list',
    )
    .default([]),
  subscriptions: z
    .array(z.strictObject({ clientId: text, name: text, user: text.optional() }), 'must be a list')
    .nullish(),
});

export type MoveFile = z.infer<typeof schema>;

/** No error quotes a value, because it may be a password. */
export async function readMoveFile(path: string): Promise<MoveFile> {
  const fail = (...issues: string[]): never => {
    throw new MoveError('LS_MOVE_FILE', moveErrors.LS_MOVE_FILE(path, issues));
  };
  const content = await readTextFile(path).catch((error: unknown) => fail(errorText(error)));
  const { tree, broken, duplicates, counter } = parseYaml(content, '`activemq:` and `lockstep:`');
  const issue = broken ?? duplicates[0];
  if (issue !== undefined) fail(`line ${counter.linePos(issue.at).line}: ${issue.why}`);
  const parsed = schema.safeParse(tree, { error: () => 'must be a section' });
  if (!parsed.success)
    return fail(
      ...parsed.error.issues.map((one) => {
        const where = one.path.join('.') || 'the file';
        if (one.code !== 'unrecognized_keys') return `${where} ${one.message}`;
        return `${where} has an unknown key${one.keys.map((key) => ` ${/^[a-z]*/i.exec(key)?.[0]}`).join(',')}`;
      }),
    );
  for (const broker of [parsed.data.activemq, parsed.data.lockstep])
    for (const key of ['trustStore', 'keyStore'] as const)
      broker[key] &&= resolve(dirname(path), broker[key]);
  return parsed.data;
}

/**
 * Returns a URL for each address; null if it is no OpenWire URL. The mover reconnects by itself, so of the options of
 * `failover:` only the nested ones count.
 */
export function addressesIn(url: string, timeoutMs: number): string[] | null {
  const [, list, options = ''] =
    /^(?:failover|masterslave):(?:\/\/)?\((.*)\)(?:\?(.*))?$/.exec(url.trim()) ?? [];
  const nested = [...new URLSearchParams(options)]
    .filter(([key]) => key.startsWith('nested.'))
    .map(([key, value]) => [key.slice('nested.'.length), value] as const);
  const addresses = (list ?? url.trim().replace(/^failover:(?:\/\/)?/, ''))
    .split(/,(?=\s*[\w+]+:\/\/)/)
    .map((one) => {
      const [, scheme, address, query] =
        /^\s*(tcp|ssl|(?:nio|auto|auto\+nio)(?:\+ssl)?):\/\/([\w.:[\]-]+:\d{1,5})\/?(?:\?(\S*))?\s*$/.exec(
          one,
        ) ?? [];
      if (scheme === undefined) return null;
      const own = [...new URLSearchParams(query)].filter(
        ([key]) => !/^(?:jms\.|randomize|timeout|.*Reconnect)/.test(key),
      );
      const all = {
        connectionTimeout: '5000',
        soWriteTimeout: String(timeoutMs),
        ...Object.fromEntries([...nested, ...own]),
      };
      return `${scheme.endsWith('ssl') ? 'ssl' : 'tcp'}://${address}?${new URLSearchParams(all).toString()}`;
    });
  return addresses.every((one) => one !== null) ? addresses : null;
}
