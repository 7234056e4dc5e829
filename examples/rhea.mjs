// rhea (AMQP 1.0): sends one message, and prints every message of the queue "jobs", also after a failover.
// node examples/rhea.mjs [host:port ...]
import { randomUUID } from 'node:crypto';
import net from 'node:net';
import rhea from 'rhea';

const addresses = process.argv.length > 2 ? process.argv.slice(2) : ['127.0.0.1:5672', '127.0.0.1:5673'];
let attempts = 0;
const connection = rhea.connect({
  container_id: 'rhea',
  idle_time_out: 2500,
  reconnect: 200,
  connection_details: () => {
    const { hostname, port } = new URL(`amqp://${addresses[attempts++ % addresses.length]}`);
    return { host: hostname, port: Number(port), connect };
  },
});

// rhea has no connect timeout of its own.
function connect(port, host, _options, connected) {
  const socket = net.connect(port, host, connected);
  setTimeout(() => socket.connecting && socket.destroy(new Error('connect timeout')), 2000);
  return socket;
}

for (const event of ['disconnected', 'connection_error'])
  connection.on(event, ({ error }) => console.error(error?.message ?? event));

// Text from MQTT arrives as bytes, in `content`.
connection
  .open_receiver('queue://jobs')
  .on('message', ({ message: { body } }) => console.log(String(body.content ?? body)));

// After a reconnect, the message is sent again unless it was accepted. With this ID, the pair stores it only once.
const hello = {
  body: 'hello from rhea',
  durable: true,
  application_properties: { _AMQ_DUPL_ID: randomUUID() },
};
const sender = connection.open_sender('queue://jobs');
const send = () => sender.send(hello);
sender.on('sender_open', send).on('accepted', () => sender.off('sender_open', send));
