/** The name of the queue with the dead letters of another. */
const PREFIX = 'DLQ.';

/** The queue for messages of the queue `name` that could not be processed, unless its settings name another. */
export const deadLetterQueueOf = (name: string): string => PREFIX + name;
export const isDeadLetterQueue = (name: string): boolean => name.startsWith(PREFIX);
/** The reverse of `deadLetterQueueOf`. Returns any other name unchanged. */
export const sourceQueueOf = (name: string): string =>
  isDeadLetterQueue(name) ? name.slice(PREFIX.length) : name;

/** The default of the setting `deadLetterQueue`, in which `*` stands for the queue's own name. */
export const OWN_DEAD_LETTER_QUEUE = deadLetterQueueOf('*');
