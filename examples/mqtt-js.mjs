// MQTT.js: sends one message, and prints every message of plant/#, also after a failover.
// node examples/mqtt-js.mjs [host:port ...]
import mqtt from 'mqtt';

const addresses = process.argv.length > 2 ? process.argv.slice(2) : ['127.0.0.1:1883', '127.0.0.1:1884'];
const client = mqtt.connect({
  servers: addresses
    .map((address) => new URL(`mqtt://${address}`))
    .map(({ hostname, port }) => ({ host: hostname, port: Number(port), protocol: 'mqtt' })),
  keepalive: 5,
  connectTimeout: 2000,
  reconnectPeriod: 1000,
  reconnectOnConnackError: true,
  // The pair keeps the subscription and its messages while the client is away.
  clientId: 'mqtt-js',
  clean: false,
  protocolVersion: 5,
  properties: { sessionExpiryInterval: 3600 },
});

// The standby refuses connections. The client then tries the next address.
client.on('error', (error) => console.error(error.message));
client.on('message', (topic, payload) => console.log(topic, payload.toString()));

await new Promise((resolve) => client.once('connect', resolve));
await client.subscribeAsync('plant/#', { qos: 1 });
await client.publishAsync('plant/pump', 'hello from MQTT.js', { qos: 1 });
