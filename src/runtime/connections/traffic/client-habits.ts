/** What a client has done since it connected, so that a preview can tell whether new settings would refuse it. */
export class ClientHabits {
  /** Its largest message. Except in AMQP, only the body counts. */
  messageBytes = 0;
  /** In MQTT, the highest QoS of its messages and its will. */
  qos = 0;
  hasRetained = false;
  isIdAssigned = false;
  /** The last topic for which `mqtt.whenDenied` has applied to it. */
  deniedTopic: string | null = null;
  /** Its largest transactions. */
  transactionMessages = 0;
  transactionBytes = 0;

  published({ qos, isRetained }: Readonly<{ qos: number; isRetained: boolean }>): void {
    if (qos > this.qos) this.qos = qos;
    if (isRetained) this.hasRetained = true;
  }
}
