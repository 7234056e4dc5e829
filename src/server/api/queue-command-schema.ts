/** Defines the schemas of the commands for queues, and of their result. */
import * as z from 'zod';
import { deprecated, listOf, raiseFormatSchema as raiseFormat, resultSchema } from '../../admin/index.ts';
import { mapQueueSettings, QUEUE_SETTING_KEYS, QUEUE_SETTINGS } from '../../base/index.ts';

/** Maximum number of dead letters that one command names. */
const NUMBERS_MAX = 500;

export const messageNumbersSchema = z
  .array(z.int().min(0))
  .min(1)
  .max(NUMBERS_MAX)
  .describe(`Up to ${NUMBERS_MAX} dead letters, by their numbers in \`POST /browse\`.`);

/** Names the dead letters of a command in its event. */
export const numbersText = (numbers: readonly number[] | undefined): string =>
  numbers === undefined
    ? ''
    : `, ${numbers.length === 1 ? 'dead letter' : 'dead letters'} ${numbers.join(' ')}`;

export const heldShape = {
  held: z.number().optional().describe('Number of messages that stay because a consumer holds them.'),
  heldNumbers: listOf(z.number()).optional().describe('The first 100 of them.'),
  unreturned: z
    .number()
    .optional()
    .describe(
      "Number of messages that stay in a dead-letter queue, because they have failed in no queue, in another one, or in one that is gone or not the operator's.",
    ),
  fullQueues: listOf(z.string())
    .optional()
    .describe(
      'Up to 10 queues whose messages stay in a shared dead-letter queue, because they have no space.',
    ),
};

export const taskIdSchema = z
  .string()
  .optional()
  .describe('With `task=yes`: the ID of the task. Nothing is changed yet.');

export const missingNumbersSchema = listOf(z.number())
  .optional()
  .describe('Those of `numbers` that were not found.');

const TYPED = {
  number: z.union([z.number(), z.string()]),
  choice: z.string(),
  text: z.string(),
  flag: z.union([z.boolean(), z.string()]),
};

const dryRun = z
  .boolean()
  .optional()
  .describe('True: changes nothing, and warns only of messages that would be dropped or repeated.');

export const queueCommandSchema = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.enum(['create', 'set']),
    name: z.string(),
    settings: z
      .strictObject({
        from: listOf(z.string()).optional(),
        ...mapQueueSettings((key) => TYPED[QUEUE_SETTINGS[key].kind].optional()),
      })
      .optional()
      .describe(
        'The keys of a queue in a profile. Amounts may be text, such as `2 GiB`. For a key that is left out, `create` follows `queueSettings` or the default, and `set` keeps the value.',
      ),
    reset: listOf(z.enum(QUEUE_SETTING_KEYS))
      .optional()
      .describe('Settings that follow `queueSettings` or the default again.'),
    raiseFormat,
    dryRun,
  }),
  z.strictObject({ type: z.enum(['pause', 'resume']), name: z.string(), raiseFormat, dryRun }),
  z.strictObject({
    type: z.literal('purge'),
    name: z.string(),
    deadLetters: z
      .boolean()
      .optional()
      .describe('True: deletes the dead letters, and keeps the queued messages.'),
    raiseFormat,
  }),
  z.strictObject({ type: z.literal('delete'), name: z.string() }),
  deprecated(z.strictObject({ type: z.literal('end'), name: z.string() })),
  z.strictObject({
    type: z.literal('return'),
    name: z.string(),
    numbers: messageNumbersSchema.optional(),
    dryRun,
  }),
  deprecated(z.strictObject({ type: z.literal('discard'), name: z.string(), numbers: messageNumbersSchema })),
]);
export type QueueCommand = z.infer<typeof queueCommandSchema>;

export const queueResultSchema = resultSchema({
  messages: z
    .number()
    .describe(
      'Number of messages that were returned or deleted. For `create`, `set`, `pause` and `resume`: that the queue has.',
    ),
  isFull: z.boolean().describe('True if some dead letters were not returned, because the queue is full.'),
  undo: z
    .string()
    .optional()
    .describe('After a purge, if the pair has an archive: the command that undoes it.'),
  task: taskIdSchema,
  missing: missingNumbersSchema,
  ...heldShape,
  warnings: listOf(z.string())
    .optional()
    .describe(
      'Messages that will be dropped, and values that were accepted but may not mean what was typed.',
    ),
});
export type QueueResult = z.infer<typeof queueResultSchema>;
