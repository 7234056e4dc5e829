/** Sets the JMSXUserID of a new message to the login of its sender. Source: docs/clients/access.md. */
import { amqp, AmqpMessage, AmqpWriter, DESCRIPTOR, NO_SECTION, type AmqpProperties } from '../amqp/index.ts';
import { decodeMessageProperties, encodeMessageProperties } from '../broker/index.ts';
import { USER_FIELD, withField } from './changed-properties.ts';
import { bufferOf, nextBytes } from './to-amqp.ts';

export const USER_ID = 'JMSXUserID';

/** `user`: null for an anonymous client. `isTrusted`: a JMSXUserID that it sends stays. */
export type UserIdRule = Readonly<{ user: string | null; isTrusted: boolean }>;

/** What an AMQP message says of its user: its user-id, and whether it has an application property of that name. */
export type SentUserId = Readonly<{ field: string | null; hasProperty: boolean }>;

const ALL = { count: Infinity, bytes: Infinity } as const;

export const userIdIn = ({ userId }: AmqpProperties): string | null =>
  typeof userId === 'object' && userId?.type === 'binary' ? userId.value.toString() : null;

/** `sections`: well-formed. They are returned if nothing changes. */
export function stampSections(
  sections: Buffer,
  { field, hasProperty }: SentUserId,
  { user, isTrusted }: UserIdRule,
): Buffer {
  if (isTrusted ? field !== null || hasProperty : field === user && !hasProperty) return sections;
  const bytes = hasProperty ? withProperty(new AmqpMessage(sections), user) : sections;
  return withField(new AmqpMessage(bytes), USER_FIELD, user === null ? null : amqp.binary(Buffer.from(user)));
}

function withProperty(message: AmqpMessage, user: string | null): Buffer {
  const { bytes, applicationPropertiesAt: start, bodyStart } = message;
  if (start === NO_SECTION) return bytes;
  const reader = message.reader(start, bodyStart);
  const writer = new AmqpWriter();
  const map = writer.descriptor(DESCRIPTOR.applicationProperties).open();
  let count = user === null ? 0 : 1;
  for (reader.openMap(); reader.left > 0;)
    if (reader.skipIfText(USER_ID)) reader.skip();
    else {
      writer.raw(nextBytes(reader)).raw(nextBytes(reader));
      count += 1;
    }
  if (user !== null) writer.string(USER_ID).string(user);
  return Buffer.concat([
    bytes.subarray(0, start),
    writer.closeMap(map, count).take(),
    bytes.subarray(bodyStart),
  ]);
}

/** Returns a function that does the same for the properties of MQTT messages. `adds`: also to those without it. */
export function mqttStamp({ user, isTrusted }: UserIdRule): (properties: Uint8Array) => Uint8Array {
  const own = user === null ? [] : [{ name: USER_ID, value: user }];
  const added = encodeMessageProperties({
    isText: false,
    contentType: null,
    responseTopic: null,
    correlationData: null,
    user: own,
  });
  return (properties) => {
    const sent =
      properties.length > 0 && bufferOf(properties).includes(USER_ID)
        ? decodeMessageProperties(properties, ALL)
        : null;
    const others = sent?.user.filter(({ name }) => name !== USER_ID) ?? [];
    if (sent !== null && others.length < sent.user.length)
      return isTrusted ? properties : encodeMessageProperties({ ...sent, user: [...others, ...own] });
    if (user === null) return properties;
    return properties.length === 0 ? added : Buffer.concat([properties, added]);
  };
}
