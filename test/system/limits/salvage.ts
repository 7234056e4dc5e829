/** The largest messages that only one server had are published again after a Force. */
import { expect } from 'vitest';
import { amqpBytes, bodyOf, OK, publish, publishPacket, sendAmqp } from './clients.ts';
import { times } from './jms.ts';
import { fitting, MIB } from './messages.ts';
import { Site } from './site.ts';

export async function salvageLargest(mebibytes: number): Promise<void> {
  const site = await Site.start(
    ['mqtt.packetSizeMax', 'amqp.messageSizeMax'].map((key) => `${key}=${mebibytes} MiB`),
  );
  const { pair, active, standby } = site;
  await site.createQueue('lost');
  await site.stop(standby);
  // Together, these are more than one request may have.
  const userProperties = { long: times(mebibytes, () => 'v'.repeat(0xffff)) };
  const packets = times(50, () => publishPacket('$queue/lost', '', { properties: { userProperties } }));
  expect(await publish(site, ...packets)).toBe(OK);
  const largest = amqpBytes(bodyOf(fitting(mebibytes * MIB, (size) => amqpBytes(Buffer.alloc(size)))));
  expect(await sendAmqp(site, 'lost', [largest])).toBe(OK);
  await site.stop(active, 'SIGKILL');
  await site.force(standby);
  await site.start(active);
  const sent = await pair.run('salvage send', active, ['1', '--yes']);
  expect(sent, sent.output).toMatchObject({ code: 0 });
  expect(await site.lengthOf('lost')).toBe(packets.length + 1);
}
