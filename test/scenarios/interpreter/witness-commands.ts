/** Faults of the witness, in a transcript that has the command `use a witness`. */
import { required } from '../../../src/base/index.ts';
import { nothingStored, type StoredPairState } from '../../../src/core/witness/index.ts';
import { witnessOf } from '../../../src/verify/simulator/faults/witness.ts';
import { SimWitness } from '../../../src/verify/simulator/witness/sim-witness.ts';
import type { Command } from './command.ts';
import { demand } from './expectations.ts';
import type { Scene } from './scene.ts';

export const WITH_WITNESS = 'use a witness';

function replace({ pair }: Scene, stored: StoredPairState): void {
  witnessOf(pair).replaceDisk(stored);
  witnessOf(pair).start();
}

export const witnessCommands: readonly Command[] = [
  // The scene has read this before it built the pair.
  { form: WITH_WITNESS, does: () => undefined },
  { form: 'stop the witness', does: ({ pair }) => witnessOf(pair).stop(true) },
  { form: 'start the witness', does: ({ pair }) => witnessOf(pair).start() },
  { form: 'empty the witness', does: (scene) => replace(scene, nothingStored) },
  {
    form: 'put the witness back to version <count>',
    does: (scene, words) => {
      const isWanted = ({ record }: StoredPairState): boolean =>
        record !== 'damaged' && record?.version === words.number('count');
      replace(scene, required(witnessOf(scene.pair).copies.find(isWanted), 'a backup of that version'));
    },
  },
  {
    form: 'cut <server> off from the witness',
    does: ({ pair }, { server }) => witnessOf(pair).hang([server]),
  },
  { form: 'heal the way to the witness', does: ({ pair }) => witnessOf(pair).heal() },
  {
    form: 'give <server> a witness of its own',
    does: (scene, { server }) => {
      scene.machine(server).witness = new SimWitness(witnessOf(scene.pair).settings);
    },
  },
  {
    form: 'give <server> the witness of the pair',
    does: (scene, { server }) => {
      scene.machine(server).witness = scene.pair.witness;
    },
  },
  {
    form: 'expect <server> knows that its peer lacks <text>',
    does: (scene, words) => {
      const lacks = scene
        .server(words.server)
        .pair.peerLacks?.map(({ need }) => need)
        .join(', ');
      demand(lacks === words.text('text'), `it lacks: ${lacks ?? '?'}`);
    },
  },
  {
    form: 'expect the witness has the record',
    does: ({ pair }) => demand(!witnessOf(pair).hasForgotten, 'it has forgotten it'),
  },
];
