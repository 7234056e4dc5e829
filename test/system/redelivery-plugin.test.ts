/**
 * With ActiveMQ's redeliveryPlugin and its dead-letter strategies, generated programs see the same attempts and dead letters in
 * Debian's ActiveMQ and in the imported pair. Source: docs/setup/from-activemq.md.
 *
 * @module-tag integration
 */
import { expect, test } from 'vitest';
import { brokerXml, connectorsXml, policiesXml, writeConf } from '../support/activemq-conf.ts';
import { freePorts } from '../support/free-ports.ts';
import { importedPair, withActiveMq } from '../support/processes/imported-pair.ts';

const SITE = `${policiesXml(`<policyEntry queue="fair.>" queuePrefetch="1"/>
  <policyEntry queue="own.>"><deadLetterStrategy><individualDeadLetterStrategy queuePrefix="" queueSuffix=".dead"/></deadLetterStrategy></policyEntry>`)}
<plugins><redeliveryPlugin><redeliveryPolicyMap><redeliveryPolicyMap>
  <redeliveryPolicyEntries><redeliveryPolicy queue="patient.>" maximumRedeliveries="4" useExponentialBackOff="true" backOffMultiplier="1.1"/></redeliveryPolicyEntries>
  <defaultEntry><redeliveryPolicy maximumRedeliveries="2"/></defaultEntry>
</redeliveryPolicyMap></redeliveryPolicyMap></redeliveryPlugin></plugins>`;

async function compare(programs: number): Promise<void> {
  const oldPort = await freePorts(1);
  const conf = await writeConf({
    'activemq.xml': brokerXml(
      SITE + connectorsXml(`tcp://127.0.0.1:${oldPort}`),
      'persistent="false" useJmx="false" schedulerSupport="true"',
    ),
  });
  const program = withActiveMq('FailingPrograms', conf);
  const { port } = await importedPair(conf, 'openwire');
  const run = async (at: number, what: number | 'prefetch'): Promise<string[]> => {
    const [line, from] = [`tcp://127.0.0.1:${at} ${what}`, program.lines.length];
    program.writeLine(line);
    await program.waitForLine(`done ${line}.`);
    return program.lines.slice(from, -1);
  };
  const theirs = await run(oldPort, programs);
  expect(await run(port, programs)).toEqual(theirs);
  for (const end of ['processed', 'dead letter in ActiveMQ.DLQ from queue://', '.dead from queue://own.'])
    expect(theirs.join()).toContain(end);
  expect(await run(port, 'prefetch')).toEqual(
    [0, 2, 3, 1].map((mode) => `mode ${mode} received 29 in one batch, and then null`),
  );
}

test('programs see the same attempts and dead letters, and a highest prefetch stalls no batch', () =>
  compare(24));

test('the same with 400 programs', { tags: ['long'] }, () => compare(400));
