// Connects without a login, and prints for each argument whether it was accepted, refused, or found the port closed.
// An argument is a URL such as mqtts://10.0.0.1:8883. Its user name is sent with a guessed password.
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';

const text = (word) => Buffer.concat([Buffer.of(0, word.length), Buffer.from(word)]);

/** For each protocol: the first bytes, and the verdict on the answer so far. */
const PROTOCOLS = {
  mqtt: (user) => {
    const login = user === '' ? [] : [text(user), text('guess')];
    const body = Buffer.concat([
      text('MQTT'),
      Buffer.of(4, user === '' ? 2 : 0xc2, 0, 0),
      text('stranger'),
      ...login,
    ]);
    return [
      Buffer.concat([Buffer.of(0x10, body.length), body]),
      (got) => got.length >= 4 && (got[3] === 0 ? 'accepted' : 'refused'),
    ];
  },
  stomp: () => [
    'CONNECT\naccept-version:1.2\nhost:a\n\n\0',
    (got) => got.includes('\0') && (got.includes('CONNECTED') ? 'accepted' : 'refused'),
  ],
  // The server offers only the SASL mechanisms that can succeed.
  amqp: () => [
    Buffer.from('AMQP\x03\x01\0\0'),
    (got) =>
      got.length >= 12 &&
      got.length >= 8 + got.readUInt32BE(8) &&
      (got.includes('ANONYMOUS') ? 'accepted' : 'refused'),
  ],
};

function attempt({ protocol, hostname: host, port, username }) {
  const [, name, secure] = /^(.*?)(s?):$/.exec(protocol);
  const [hello, verdict] = PROTOCOLS[name](username);
  const socket = (secure ? connectTls : connect)({ host, port: Number(port), rejectUnauthorized: false });
  let got = Buffer.alloc(0);
  socket.write(hello);
  return new Promise((resolve) => {
    socket.on('error', ({ code }) => resolve(code === 'ECONNREFUSED' ? 'closed' : code));
    socket.on('close', () => resolve('cut off'));
    socket.on('data', (bytes) => {
      got = Buffer.concat([got, bytes]);
      if (verdict(got)) resolve(verdict(got));
    });
  }).finally(() => socket.destroy());
}

for (const url of process.argv.slice(2)) console.log(await attempt(new URL(url)));
