/** What reaches a port by mistake: the first bytes of every protocol, and what ordinary HTTP clients send. */
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { connect } from 'node:tls';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const request = (line: string, ...fields: readonly string[]): string =>
  [`${line} HTTP/1.1`, 'Host: localhost', ...fields, '', ''].join('\r\n');

const WEB_SOCKET = [
  ...['Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13'],
  ...[
    `Sec-WebSocket-Key: ${Buffer.alloc(16).toString('base64')}`,
    'Sec-WebSocket-Protocol: mqtt, amqp, v12.stomp',
  ],
];
const H2C = ['Connection: Upgrade, HTTP2-Settings', 'Upgrade: h2c', 'HTTP2-Settings: AAMAAABk'];
const GET = request('GET /');

export const PROXY_HEADER = bytes('PROXY TCP4 192.0.2.7 127.0.0.1 40123 1883\r\n');
export const UPGRADE = bytes(request('GET /', ...WEB_SOCKET));
export const MQTT_CONNECT = bytes('\x10\x0c\x00\x04MQTT\x04\x02\x00\x3c\x00\x00');
export const SASL_HEADER = bytes('AMQP\x03\x01\x00\x00');
export const SASL_INIT = bytes('\x00\x00\x00\x19\x02\x01\x00\x00\x00\x53\x41\xc0\x0c\x01\xa3\x09ANONYMOUS');
export const AMQP_HEADER = bytes('AMQP\x00\x01\x00\x00');
export const AMQP_OPEN = bytes('\x00\x00\x00\x11\x02\x00\x00\x00\x00\x53\x10\xc0\x04\x01\xa1\x01c');
export const SIGN_IN_HEAD = bytes(request('POST /sign-in', 'Content-Length: 13'));
export const SIGN_IN_BODY = bytes('{"token":"a"}');

export const CLIENT_HELLO = await (async (): Promise<Buffer> => {
  const wire = new PassThrough();
  const hello = new Promise<Buffer>((resolve) => (wire._write = (chunk: Buffer) => resolve(chunk)));
  const client = connect({ socket: wire });
  const first = await hello;
  await once(client.destroy(), 'close');
  return first;
})();

export const STRAY_INPUTS: Readonly<Record<string, Buffer>> = {
  MQTT: MQTT_CONNECT,
  AMQP: Buffer.concat([SASL_HEADER, SASL_INIT, AMQP_HEADER]),
  TLS: CLIENT_HELLO,
  'a PROXY header': PROXY_HEADER,
  'a request to a witness': bytes('{"type":"about"}\n'),
  'a request of the other server': bytes(
    request('POST /questions/x', 'Authorization: a', 'Content-Length: 9'),
  ),
  'a WebSocket': UPGRADE,
  'a WebSocket with an outstanding body': bytes(request('GET /', ...WEB_SOCKET, 'Content-Length: 100')),
  'a WebSocket with its body': bytes(`${request('GET /', ...WEB_SOCKET, 'Content-Length: 2')}ab`),
  'a WebSocket with a wrong chunk': bytes(
    `${request('GET /', ...WEB_SOCKET, 'Transfer-Encoding: chunked')}z\r\n`,
  ),
  'h2c with a long body': bytes(request('POST /', ...H2C, 'Content-Length: 300000') + 'x'.repeat(100_000)),
  'h2c without a body': bytes(request('GET /', ...H2C)),
  'HTTP/2': bytes('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  'Expect: 100-continue': bytes(request('POST /sign-in', 'Expect: 100-continue', 'Content-Length: 9')),
  'another Expect': bytes(request('POST /', 'Expect: nothing', 'Content-Length: 9')),
  'an upgrade with Expect': bytes(request('POST /', ...H2C, 'Expect: 100-continue', 'Content-Length: 9')),
  CONNECT: bytes(request('CONNECT localhost:9')),
  'CONNECT with a body': bytes(request('CONNECT localhost:9', 'Content-Length: 9')),
  'HTTP/1.0 without a host': bytes('GET / HTTP/1.0\r\n\r\n'),
  'a long header': bytes(request('GET /', `Cookie: ${'x'.repeat(20_000)}`)),
  'three requests at once': bytes(GET + request('GET /health/serving') + GET),
  'a thousand requests at once': bytes(request('GET /openapi.json').repeat(1_000)),
  'a WebSocket behind a request': Buffer.concat([bytes(GET), UPGRADE]),
  'an upgrade with a body behind a request': bytes(GET + request('POST /', ...H2C, 'Content-Length: 9')),
};
