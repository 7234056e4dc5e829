/**
 * A normative statement, and how tests cite it. The two MQTT specifications use the same numbers for different
 * statements, so the citations differ: `MQTT-3.1.2-24` is from MQTT 3.1.1, and `MQTT5-3.1.2-22` from MQTT
 * 5.0. Tests cite statements in their titles, in brackets and separated by commas: `[MQTT-3.1.2-24,
 * MQTT5-3.1.2-22]`. If a title is built from a table, a string that contains only a citation counts.
 */

export type Statement = Readonly<{
  /** As printed in the specification: `MQTT-3.1.2-24`. For AMQP, the section and our own number: `AMQP-2.6.7-1`. */
  id: string;
  /** Markdown, in our own words. It must be clear without its neighbours. The specification's wording is decisive. */
  says: string;
  /** Who must comply. */
  binds: 'server' | 'client' | 'both';
  /** A deliberate deviation: what Lockstep does instead, and why. */
  differs?: Readonly<{ behaviour: string; reason: string }>;
}>;

export type Version = '3.1.1' | '5.0' | 'AMQP';

/** The name in tests and lists. */
export const citationOf = (version: Version, { id }: Statement): string =>
  version === '5.0' ? id.replace('MQTT-', 'MQTT5-') : id;
