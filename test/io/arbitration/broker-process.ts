/**
 * A minimal broker. It takes the lock, reports this, and runs until it is killed. Its argument contains the
 * settings in JSON.
 */
import { KeeperArbiter } from '../../../src/io/arbitration/index.ts';
import { builtKeeper, type Timing } from './share-fixture.ts';

export type BrokerSettings = Readonly<{ lockFile: string; storeDirectory: string; timing: Timing }>;

// This cast is safe because the test that starts this process wrote the argument.
const settings = JSON.parse(process.argv[2] ?? '') as BrokerSettings;
const say = (word: string): void => void process.stdout.write(`${word}\n`);

const arbiter = new KeeperArbiter({
  ...settings,
  lock: { kind: 'share', file: settings.lockFile },
  server: 'primary',
  program: builtKeeper(),
  events: { lockLost: () => say('lost'), lockMoved: () => undefined },
  log: { write: () => undefined },
});
say((await arbiter.lock(10_000)).kind);
