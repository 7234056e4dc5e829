/**
 * The node of a link: the queue or topic that it uses, and what its end does to that. A temporary destination ends with
 * the link that has created it, unless the connection is lost. A durable subscription ends if its link is closed
 * without an error.
 * Source: AMQP 1.0 §2.6.6, §3.5.3, §3.5.10.
 */
import {
  amqp,
  DESCRIPTOR,
  NO_FIELDS,
  type AmqpFields,
  type AmqpLink,
  type LinkEnd,
} from '../../../core/amqp/index.ts';
import { kindOfCapabilities, parseAddress } from '../../../core/translation/index.ts';
import type { LinkNode, NamedNode } from '../jms/link.ts';
import { openTemporary, unsubscribe, type Opening } from '../jms/open-link.ts';
import { recreatedBy } from './client-exceptions.ts';
import { DELETED } from '../jms/errors.ts';
import { errorOf } from './conditions.ts';
import type { LinkHost } from './link-host.ts';

const DELETE_ON_CLOSE = new Map([
  ['lifetime-policy', amqp.described(DESCRIPTOR.deleteOnClose, amqp.list([]))],
]);

/** Returns the dynamic-node-properties for an answer. Every dynamic node has the same lifetime. */
export const nodePropertiesFor = (isDynamic: boolean): AmqpFields =>
  isDynamic ? DELETE_ON_CLOSE : NO_FIELDS;

export const openingOf = (host: LinkHost, link: AmqpLink): Opening => ({
  isWanted: () => link.owesAnswer,
  refuse: (why) => link.close(host.report(why)),
  onDeleted: () => link.close(errorOf(DELETED)),
});

/** Creates a temporary destination for a dynamic source or target, or finds the one that the client had. */
export function openDynamic(
  host: LinkHost,
  link: AmqpLink,
  capabilities: readonly string[],
  accept: (node: NamedNode) => boolean,
): void {
  const wanted = kindOfCapabilities(capabilities);
  const kind = wanted === 'temporaryTopic' || wanted === 'topic' ? 'temporaryTopic' : 'temporaryQueue';
  const written = recreatedBy(link.attach.name);
  const had = written === undefined ? null : parseAddress(written, null, 'send', host.addressing.naming);
  const previous = had === null || 'why' in had ? null : had;
  openTemporary(host, { kind, previous }, openingOf(host, link), accept);
}

/** Answers the client's detach, after the deletion that it causes is committed. Close the node's consumer first. */
export function detachNode(host: LinkHost, link: AmqpLink, node: LinkNode, isUnsubscribing: boolean): void {
  const { handle, isDynamic, subscription } = node;
  const destinations = host.context.destinations();
  handle?.release();
  if (isUnsubscribing && subscription !== undefined)
    return unsubscribe(host, subscription, (refused) => {
      link.close(refused && host.report(refused));
      host.answered();
    });
  const answer = (): void => {
    link.close(null);
    host.answered();
  };
  if (isDynamic === true && handle !== null) destinations.remove(handle.name, answer);
  else answer();
}

/** Called when the link has ended for any reason. Close the node's consumer first. */
export function leaveNode({ context }: LinkHost, { handle, isDynamic }: LinkNode, end: LinkEnd): void {
  handle?.release();
  if (isDynamic === true && handle !== null && end === 'end')
    context.destinations().remove(handle.name, () => undefined);
}
