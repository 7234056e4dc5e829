/** Faults of the servers, their disks and stores, and commands of their operators. */
import { required, type ServerName } from '../../../src/base/index.ts';
import { mayForce } from '../../../src/core/pair/index.ts';
import type { StoreContent } from '../../../src/verify/simulator/disk/sim-disk.ts';
import { JournalContent } from '../../../src/verify/simulator/disk/journal-content.ts';
import { StateContent } from '../../../src/verify/simulator/disk/state-content.ts';
import type { Command } from './command.ts';
import { ScenarioFailure, type Scene } from './scene.ts';

const SEGMENT_BYTES = 8 * 1024;

export const serverCommands: readonly Command[] = [
  {
    form: 'start <servers>',
    does: ({ pair }, { servers }) => servers.forEach((name) => pair.machines[name].start()),
  },
  {
    form: 'start <server> --new-pair',
    does: (scene, { server }) => scene.machine(server).start({ newPair: true }),
  },
  {
    form: 'stop <server>',
    does: (scene, { server }) => scene.machine(server).stop('an operator'),
  },
  {
    form: 'crash <servers>',
    does: ({ pair }, { servers }) => servers.forEach((name) => pair.machines[name].crash()),
  },
  // The file server keeps the lock until a lease expires. Here there is no lease.
  {
    form: 'power-loss <servers>',
    does: ({ pair }, { servers }) => servers.forEach((name) => pair.machines[name].powerLoss(0)),
  },
  {
    form: 'power-loss <server> with a lease of <time>',
    does: (scene, { server, ms }) => scene.machine(server).powerLoss(ms),
  },
  // The broker is frozen. Its keeper is running, and releases the lock when the heartbeats stop.
  { form: 'freeze <server>', does: (scene, { server }) => scene.machine(server).freeze('process') },
  // Everything is frozen, including clock and keeper, as in a paused virtual machine.
  {
    form: 'freeze machine of <server>',
    does: (scene, { server }) => scene.machine(server).freeze('machine'),
  },
  { form: 'thaw <server>', does: (scene, { server }) => scene.machine(server).thaw() },

  // Disks and stores ------------------------------------------------------------------------------------------------------------
  { form: 'wipe <server>', does: (scene, { server }) => scene.machine(server).wipe() },
  { form: 'hang disk of <server>', does: (scene, { server }) => scene.machine(server).disk.holdSyncs() },
  { form: 'heal disk of <server>', does: (scene, { server }) => scene.machine(server).releaseSyncs() },
  { form: 'fail disk of <server>', does: (scene, { server }) => scene.machine(server).disk.failNextSync() },
  {
    form: 'copy store of <server> as <name>',
    does: (scene, words) => {
      scene.storeCopies.set(words.text('name'), copyOfStore(presentStore(scene, words.server)));
    },
  },
  {
    form: 'restore store of <server> from <name>',
    does: (scene, words) => {
      scene.isRestored = true;
      const { disk } = scene.machine(words.server);
      const content = copyOfStore(required(scene.storeCopies.get(words.text('name')), 'a copy of that name'));
      disk.wipe();
      disk.stores.set(content.identity.storeId, content);
      disk.current = content.identity.storeId;
    },
  },

  // Operators -------------------------------------------------------------------------------------------------------------------
  {
    form: 'switchover <server>',
    does: (scene, { server }) => scene.server(server).pair.requestSwitchover('an operator'),
  },
  {
    form: 'force <server> because <text>',
    shows: (scene, words) => {
      const { pair, replication } = scene.server(words.server);
      // As `server/api/switchover.ts` does before it tells the pair.
      const refusal =
        pair.state === 'WAITING'
          ? mayForce(replication.replica.view(), pair.peerServes)
          : `this server is ${pair.state}; only one that is WAITING can be forced`;
      if (refusal !== null) return [`force-active is refused: ${refusal}`];
      const request = { by: 'operator', why: words.text('text'), at: '2030-01-01T00:00:00Z' };
      pair.emit({ type: 'forceAsked', request });
      return [];
    },
  },
];

function presentStore(scene: Scene, server: ServerName): StoreContent {
  const { disk } = scene.machine(server);
  if (disk.current === null) throw new ScenarioFailure(`the ${server} has no store`);
  return disk.contentOf(disk.current);
}

/** The contents of a copied directory: everything that was written, synced or not. */
function copyOfStore({ identity, uses, integrity, journal, state }: StoreContent): StoreContent {
  const entries = new JournalContent(journal.start);
  for (const entry of journal.entries) entries.write(entry, SEGMENT_BYTES);
  entries.syncedSeq = journal.syncedSeq;
  const pairs = new StateContent();
  pairs.change(state.pairs());
  pairs.appliedSeq = state.appliedSeq;
  return { identity, uses, integrity, journal: entries, state: pairs };
}
