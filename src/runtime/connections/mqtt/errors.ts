/** Log texts for errors of MQTT clients, except for protocol violations, which are in core/mqtt. */

export const mqttConnectionErrors = {
  LS_CONNECT_TIMEOUT: (ms: number) =>
    `sent no CONNECT within ${ms} ms (mqtt.connectTimeout). Check that it is an MQTT client and that its network works`,
  LS_KEEP_ALIVE: (ms: number) =>
    `sent nothing for ${ms} ms, one and a half times its keep-alive. Check its network, or set a longer keep-alive`,
  LS_MQTT_DISK_FULL: (ms: number) =>
    `was disconnected, because a disk of the pair is nearly full, and so many of its messages waited that it was not read for ${ms} ms (amqp.transactionTimeout). They are not acknowledged, so the client keeps them. Free some space`,
} as const;
