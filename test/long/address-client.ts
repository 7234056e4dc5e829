/**
 * A client that knows only one address. It runs as a program on its machine: `<address> <port>`. It prints
 * the result of each new connection (`new <begun> <ms>`, or `none <begun>` if no server accepted it in time),
 * and of each message on a connection that it keeps (`kept <sent> <ms>`).
 */
import { connect } from 'node:net';
import mqtt from 'mqtt';
import { generate } from 'mqtt-packet';

const EVERY_MS = 100;
const TIMEOUT_MS = 1_000;
const [host = '', port = ''] = process.argv.slice(2);

function knock(number: number): void {
  const begun = Date.now();
  const socket = connect({ host, port: Number(port) });
  const end = (line: string): void => {
    clearTimeout(timer);
    socket.removeAllListeners('data').destroy();
    console.log(line);
  };
  const timer = setTimeout(() => end(`none ${begun}`), TIMEOUT_MS);
  socket.on('error', () => undefined);
  socket.on('connect', () =>
    socket.write(
      generate({
        cmd: 'connect',
        protocolId: 'MQTT',
        protocolVersion: 4,
        clean: true,
        clientId: `n${number}`,
        keepalive: 0,
      }),
    ),
  );
  // Only the active server accepts the client, with a CONNACK with the code 0.
  socket.on('data', (bytes) => {
    if (bytes[0] === 0x20 && bytes[3] === 0) end(`new ${begun} ${Date.now() - begun}`);
  });
}

let count = 0;
setInterval(() => knock(++count), EVERY_MS);

const kept = mqtt.connect({
  host,
  port: Number(port),
  clientId: 'kept',
  keepalive: 5,
  reconnectPeriod: 100,
  connectTimeout: 1_000,
});
kept.on('error', () => undefined);
setInterval(() => {
  const sent = Date.now();
  kept.publish('site/kept', String(sent), { qos: 1 }, (error) => {
    if (error === undefined || error === null) console.log(`kept ${sent} ${Date.now() - sent}`);
  });
}, EVERY_MS);
