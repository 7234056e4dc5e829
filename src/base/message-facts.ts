/** Lists the facts of a message as names and values, in the same words for the terminal and the web console. */
import { bytesText, dateText } from './format.ts';
import { bytesFromBase64, payloadPreview, visibleText } from './payload-text.ts';

/** A message as the admin API returns it. `server/api/message-view.ts` describes the fields. */
export type MessageView = Readonly<{
  topic: string;
  at: number | null;
  bytes: number;
  qos: number;
  isRetained: boolean;
  expiresAt: number | null;
  properties: Readonly<{
    isText: boolean;
    contentType: string | null;
    responseTopic: string | null;
    correlationData: string | null;
    user: readonly Readonly<{ name: string; value: string }>[];
    isCut: boolean;
  }>;
  payload: string;
  isCut: boolean;
}>;

type Fact = readonly [name: string, value: string];

/** Leaves out the payload, and facts that the message doesn't have. Each value is one line of visible text. */
export function messageFacts({
  topic,
  at,
  bytes,
  qos,
  isRetained,
  expiresAt,
  properties,
}: MessageView): Fact[] {
  const { isText, contentType, responseTopic, correlationData, user, isCut } = properties;
  const facts: (readonly [string, string | null])[] = [
    ['topic', topic],
    ['time', at === null ? null : dateText(at)],
    ['size', bytesText(bytes)],
    ['QoS', `${qos}${isRetained ? ', retained' : ''}`],
    ['expires', expiresAt === null ? null : dateText(expiresAt)],
    ['format', isText ? 'UTF-8 text' : null],
    ['content type', contentType],
    ['response to', responseTopic],
    ['correlation', correlationData === null ? null : payloadPreview(bytesFromBase64(correlationData))],
    ...user.map(({ name, value }): Fact => ['property', `${name} = ${value}`]),
    ['property', isCut ? '… and more, which are not shown' : null],
  ];
  return facts.flatMap(([name, value]) => (value === null ? [] : [[name, visibleText(value)] as const]));
}

/** Returns the start of the payload as one line. */
export const messagePreview = ({ payload, isCut }: MessageView, lengthMax?: number): string =>
  payload === '' && !isCut ? '(empty)' : payloadPreview(bytesFromBase64(payload), isCut, lengthMax);

/** Returns a sentence if the view has only a part of the payload, otherwise null. */
export function payloadCutText({ payload, bytes, isCut }: MessageView): string | null {
  return isCut ? `Only the first ${bytesText(atob(payload).length)} of ${bytesText(bytes)} are shown.` : null;
}
