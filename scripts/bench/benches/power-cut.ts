/** Measures how long connected clients wait when the machine of the active server loses power. */
import { SHORT_TIMEOUTS } from '../../../src/core/pair/options.ts';
import { ConnectedClients, type Device } from '../../../test/support/clients/client-waits.ts';
import {
  AMQP_LISTENER,
  mosquitto,
  mqttJs,
  paho,
  proton,
  rhea,
} from '../../../test/support/clients/device-snippets.ts';
import { PowerCutSite } from '../../../test/support/machines/power-cut.ts';
import type { Bench } from '../bench.ts';
import { unstartedPair } from '../brokers.ts';
import type { Session } from '../session.ts';

type SetUp = Readonly<{
  name: string;
  lock: 'share' | 'witness';
  sets: readonly string[];
  floating: readonly Device[];
}>;

const ALL = [mosquitto('floating address'), mqttJs('floating address'), paho('floating address')];
/** They run in every set-up. */
const AMQP = [rhea, proton];
const SHORT = Object.entries(SHORT_TIMEOUTS).map(([key, ms]) => `timing.${key}=${ms}`);
const SET_UPS: readonly SetUp[] = [
  { name: 'witness, default timeouts', lock: 'witness', sets: [], floating: ALL },
  { name: 'witness, short timeouts', lock: 'witness', sets: SHORT, floating: ALL },
  { name: 'share, default timeouts', lock: 'share', sets: [], floating: [mqttJs('floating address')] },
];
/** The keep-alive of the manual, which is a multiple of both heartbeat intervals. */
const PHASE_MS = 5_000;

export const powerCut: Bench = {
  name: 'power-cut',
  question: 'How long do connected clients wait when the machine of the active server loses power?',
  setup:
    'Needs root, and the packages of `npm run test:integration`. The servers and the clients are in network namespaces on one switch. The clients are MQTT and AMQP snippets of docs/clients/devices.md, each as an idle subscriber and as a publisher of ten messages per second. At a random moment, the benchmark freezes the processes of the active server and pulls its cable. A probe connects to the floating address as early as it can ("new connection"). A subscriber waits until it gets a message from the probe, and a publisher until the probe gets its message. The machine then returns as the standby. The set-ups run one after the other.',
  unit: 'seconds after the power cut',
  columns: { subscriber: 's', publisher: 's', CONNACK: 's' },
  needsBuild: true,
  takesOthers: false,
  runs: 10,
  async run(session) {
    if (process.getuid?.() !== 0) throw new Error('power-cut makes network namespaces; run it as root');
    for (const setUp of SET_UPS) {
      if (session.isClosing || !session.isWanted(setUp.name)) continue;
      await measure(session, setUp);
      await session.clear();
    }
  },
};

async function measure(session: Session, { name, lock, sets, floating }: SetUp): Promise<void> {
  const { pair } = await unstartedPair(session, [...sets, ...AMQP_LISTENER]);
  const site = await PowerCutSite.start(pair, lock, (end) => session.closeLater(end));
  const devices = [
    ...floating,
    ...AMQP.map((device) => device('floating address')),
    ...[mqttJs, ...AMQP].map((device) => device('two addresses')),
  ];
  const connected = new ConnectedClients(site, devices);
  for (let run = 1; run <= session.options.runs && !session.isClosing; run += 1) {
    await session.passTurn();
    session.progress(`${name}, run ${run} of ${session.options.runs}`);
    if (run > 1) await site.restore();
    const { newConnection, clients } = await connected.throughPowerCut(Math.random() * PHASE_MS);
    session.report.add(`${name}: new connection`, { figures: { CONNACK: newConnection / 1_000 } });
    for (const device of devices) {
      const own = clients.filter((client) => client.name === device.name);
      const figures = Object.fromEntries(own.map(({ role, ms }) => [role, ms / 1_000]));
      session.report.add(`${name}: ${device.name}`, { figures });
    }
  }
}
