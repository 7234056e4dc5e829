/** Bugs in the sends, deliveries, transactions and temporary queues of AMQP clients. Source: docs/clients/amqp.md. */
import type { ConsumedMessage, QueueConsumer } from '../../../core/broker/index.ts';
import type { Destinations } from '../../../runtime/connections/index.ts';
import type { Plant } from '../pair/plant.ts';

/** Replaces one method of a server's destinations. */
const withMethod = <K extends 'openQueue' | 'openTemporary' | 'beginTransaction'>(
  name: K,
  replace: (real: Destinations[K], destinations: Destinations) => Destinations[K],
): Plant => ({
  opened: ({ destinations }) => {
    destinations[name] = replace(destinations[name].bind(destinations) as Destinations[K], destinations); // The same method.
  },
});

type Submit = Destinations['sends']['submit'];

export const withSubmit = (replace: (real: Submit) => Submit): Plant => ({
  opened: ({ destinations: { sends } }) => void (sends.submit = replace(sends.submit.bind(sends))),
});

export const acceptedBeforeCommit = (): Plant =>
  withSubmit((submit) => (sender, submission, done) => {
    submit(sender, submission, () => undefined);
    done({ type: 'accepted', duplicates: 0 });
  });

export const resendStoredAgain = (): Plant =>
  withSubmit(
    (submit) =>
      (sender, { content }, done) =>
        submit(sender, { content, duplicateId: null }, done),
  );

/** Changes each AMQP consumer of a queue. */
export const withConsumers = (change: (consumer: QueueConsumer) => void): Plant =>
  withMethod(
    'openQueue',
    (openQueue) => (name, callbacks) =>
      openQueue(name, {
        ...callbacks,
        done: (result) => {
          if ('refusal' in result) return callbacks.done(result);
          const consume = result.consume.bind(result);
          result.consume = (options, selector) => {
            const consumer = consume(options, selector);
            change(consumer);
            return consumer;
          };
          callbacks.done(result);
        },
      }),
  );

export const redeliveryUnmarked = (): Plant =>
  withConsumers((consumer) => {
    const close = consumer.close.bind(consumer);
    consumer.close = () => close('clean');
  });

/** Holds back the messages of the quiet group until there are two, and then hands them out with `method`. */
const holdsQuietGroup = (method: 'pop' | 'shift'): Plant =>
  withConsumers((consumer) => {
    const take = consumer.take.bind(consumer);
    const held: ConsumedMessage[] = [];
    const due: ConsumedMessage[] = [];
    consumer.take = () => {
      while (due.length === 0) {
        const next = take();
        if (next?.message.groupId !== 'quiet') return next;
        if (held.push(next) === 2) due.push(...held.splice(0));
      }
      return due[method]() ?? null;
    };
  });

export const groupReversed = (): Plant => holdsQuietGroup('pop');
export const quietGroupWaits = (): Plant => holdsQuietGroup('shift');

export const sentBeforeCommit = (): Plant =>
  withMethod('beginTransaction', (begin, destinations) => (terms) => {
    const transaction = begin(terms);
    transaction.send = (submission) =>
      destinations.sends.submit(
        { container: 'planted', connection: 0, window: 1 },
        submission,
        () => undefined,
      );
    return transaction;
  });

export const temporaryQueueForgotten = (): Plant =>
  withMethod('openTemporary', (open) => (owner, _previous, callbacks) => open(owner, null, callbacks));
